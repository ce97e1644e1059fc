extension Asset {
  static let lists: Asset = Asset(
    "text/javascript",
    #"""
    // The tabs: workloads, pods and nodes at the revision on display, and the writes up to it.

    import * as dom from "./dom.js";
    import { Loader, get, latestWrites } from "./query.js";
    import { cluster, nextChoice, notify, revision, update, view, writeFilters } from "./state.js";
    import { VirtualTable } from "./table.js";

    const { byID, element, parseKey, setText } = dom;
    const writesPerPage = 200;
    const maximumWrites = 5000;
    const fields = ["search", "namespace", "selector", "user"];

    const column = (title, width, cell) => ({ title, width, cell });
    const flexible = (share) => `minmax(70px, ${share}fr)`;
    const muted = (text) => element("span.muted", text);
    const name = column("Name", flexible(3), (row) => element("span.name", row.name));
    const namespace = column("Namespace", flexible(1.2), (row) => muted(row.namespace));
    const status = column("Status", flexible(1.7), (row) =>
      element(`span.${row.tone}`, element("span.dot"), row.status));
    const age = column("Age", "44px", (row) =>
      muted(cluster.time && row.created ? dom.duration(cluster.time - row.created) : ""));
    const text = (title, share, field) =>
      column(title, flexible(share), (row) => muted(row[field]));

    const tabs = {
      workloads: {
        title: "Workloads",
        noun: "workload",
        columns: [
          name, namespace, text("Kind", 1.2, "kind"), status,
          column("Ready", "72px", (row) => row.ready), text("Images", 2, "detail"), age,
        ],
      },
      pods: {
        title: "Pods",
        noun: "pod",
        columns: [
          name, namespace, status, column("Ready", "48px", (row) => row.ready),
          text("Restarts", 0.8, "detail"), text("Node", 1.3, "node"), age,
        ],
      },
      nodes: {
        title: "Nodes",
        noun: "node",
        columns: [name, status, text("Taints", 3, "detail"), age],
      },
      writes: {
        title: "Writes",
        noun: "write",
        columns: [
          column("Revision", "64px", (row) => muted(row.revision)),
          column("Time", "92px", (row) => muted(dom.clock(row.time))),
          column("Object", flexible(3), (row) => element("span.name", row.object)),
          column("Verb", flexible(1.1), (row) =>
            element(row.deleted ? "span.removal" : "span", row.verb)),
          text("User", 2, "who"), text("Change", 3, "change"),
        ],
      },
    };

    /** The loaded rows of one tab. */
    let data = { rows: [] };
    let drawn = [];
    /** The tab that has been scrolled to the open object. */
    let revealed = "";
    let writeLimit = writesPerPage;

    const isOpen = (row) =>
      row.key === view.object && (view.tab !== "writes" || row.revision === view.write);

    const table = new VirtualTable(byID("list"), {
      rowHeight: 34,
      identify: (row) => (row.verb ? `${row.revision} ${row.key}` : row.key),
      classify: (row) => (isOpen(row) ? "selected" : ""),
      open: (row) =>
        update({ object: row.key, write: row.verb ? row.revision : 0 }, { isStep: true }),
    });

    function drawSummary(rows) {
      const groups = new Map();
      for (const { status, tone } of rows) {
        if (!status) continue;
        if (!groups.has(status)) groups.set(status, { status, tone, size: 0 });
        groups.get(status).size++;
      }
      if (view.status && !groups.has(view.status)) {
        groups.set(view.status, { status: view.status, tone: "idle", size: 0 });
      }
      const sorted = [...groups.values()].sort((a, b) => b.size - a.size);
      const chips = sorted.filter(({ status }, index) => index < 6 || status === view.status);
      dom.replaceKeepingFocus(byID("statuses"), chips.map(({ status, tone, size }) => {
        const toggle = () => update({ status: view.status === status ? "" : status });
        const label = `${size.toLocaleString("en")} ${status}`;
        const chip = dom.button(`button.${tone}`, toggle, element("span.dot"), label);
        chip.dataset.id = status;
        chip.ariaPressed = view.status === status;
        return chip;
      }));
      byID("shares").replaceChildren(...chips.map(({ tone, size }) => {
        const share = element(`span.${tone}`);
        share.style.flexGrow = size;
        return share;
      }));
    }

    function draw() {
      const inputs = [data, view.tab, view.search, view.status];
      if (inputs.every((input, index) => input === drawn[index])) return table.draw();
      drawn = inputs;
      const { noun, columns } = tabs[view.tab];
      const isLoaded = data.tab === view.tab;
      // "node=NAME" matches a whole name, and every other word a part of a cell.
      const words = view.search.toLowerCase().split(/\s+/)
        .map((word) => (word.startsWith("node=") ? `${word} ` : word));
      const found = (isLoaded ? data.rows : []).filter((row) =>
        words.every((word) => row.searchText.includes(word)));
      const rows = view.status ? found.filter((row) => row.status === view.status) : found;
      const isFiltered = view.status || fields.some((field) => view[field]);
      const empty = `No ${noun}s ${isFiltered ? "match the filters " : ""}at this revision.`;
      table.setColumns(columns);
      table.setRows(rows, isLoaded ? (data.isFailed ? "" : empty) : "Loading…");
      if (isLoaded && revealed !== view.tab) {
        revealed = view.tab;
        table.moveTo(rows.findIndex(isOpen));
      }
      drawSummary(found);
      const total = (data.hasMore ? "Latest " : "") + dom.count(found.length, noun);
      setText(byID("count"), isLoaded && !data.isFailed ? total : "");
      byID("older").hidden = !(isLoaded && data.hasMore && data.rows.length < maximumWrites);
    }

    const loader = new Loader({
      busy: (isBusy) => (byID("list").ariaBusy = isBusy),
      show(loaded) {
        data = loaded;
        setText(byID("list-notice"), data.notice);
        draw();
      },
      fail(error, isOutdated) {
        // A failover leaves the last rows in place, unless they belong to another view.
        if (isOutdated || !error.isTransient) data = { tab: view.tab, rows: [], isFailed: true };
        if (data.isFailed) setText(byID("list-notice"), error.message);
        draw();
      },
    });

    function searchable(row, ...texts) {
      row.searchText = texts.join(" ").toLowerCase();
      return row;
    }

    async function fetchObjects(parameters, signal) {
      const { tab } = parameters;
      const known = data.tab === tab && data.version;
      const response = await get("objects", { ...parameters, known }, signal);
      if (!response.rows) return data;
      for (const row of response.rows) {
        Object.assign(row, parseKey(row.key));
        const node = row.node && `node=${row.node} `;
        searchable(row, row.name, row.namespace, row.kind, row.status, row.detail, node);
      }
      offerNamespaces(response.rows);
      return { ...response, tab };
    }

    async function fetchWrites(filters, until, signal) {
      const list = await latestWrites(filters, until, writeLimit, data.list, signal);
      const rows = list.writes.map((row) =>
        searchable(row, row.object, row.verb, row.who, row.change, row.reason));
      return { tab: "writes", rows, list, hasMore: list.next > 0 };
    }

    const namespaces = new Set();

    function offerNamespaces(rows) {
      for (const { namespace } of rows) {
        if (!namespace || namespaces.has(namespace) || namespaces.size >= 1000) continue;
        namespaces.add(namespace);
        byID("namespaces").append(element("option", namespace));
      }
    }

    export function renderLists() {
      const { tab, selector } = view;
      const at = revision();
      if (tab === "writes") {
        const filters = writeFilters();
        loader.load([tab, view.at, filters, writeLimit], at, (signal) =>
          fetchWrites(filters, at, signal));
      } else {
        const filters = { tab, selector, namespace: tab === "nodes" ? "" : view.namespace };
        loader.load([view.at, filters], at, (signal) => fetchObjects({ ...filters, at }, signal));
      }
      for (const node of byID("tabs").children) {
        node.ariaSelected = node.dataset.id === tab;
        node.tabIndex = node.dataset.id === tab ? 0 : -1;
      }
      for (const field of fields) {
        if (document.activeElement !== byID(field)) byID(field).value = view[field];
      }
      byID("namespace").placeholder = cluster.range.namespace || "All namespaces";
      byID("list").ariaLabel = tabs[tab].title;
      byID("user").hidden = byID("leases-label").hidden = tab !== "writes";
      byID("leases").checked = view.leases;
      draw();
    }

    export function showTab(tab, changes = {}) {
      if (tab !== view.tab) writeLimit = writesPerPage;
      update({ tab, status: "", ...changes }, { isStep: true });
    }

    export function startLists() {
      for (const [tab, { title }] of Object.entries(tabs)) {
        const node = dom.button("button", () => showTab(tab), title);
        node.role = "tab";
        node.dataset.id = tab;
        byID("tabs").append(node);
      }
      byID("tabs").addEventListener("keydown", ({ key }) => {
        const distance = { ArrowLeft: -1, ArrowRight: 1 }[key];
        if (!distance) return;
        showTab(nextChoice("tab", distance));
        byID("tabs").querySelector("[aria-selected=true]")?.focus();
      });
      for (const field of fields) {
        const input = Object.assign(byID(field), { spellcheck: false, autocomplete: "off" });
        const apply = () => update({ [field]: input.value.trim() });
        let timer;
        // The search is local. The other filters make requests, so they wait for a pause in typing.
        input.addEventListener("input", () => {
          clearTimeout(timer);
          if (field === "search") apply();
          else timer = setTimeout(apply, 300);
        });
        input.addEventListener("change", apply);
        input.addEventListener("keydown", ({ key }) => key === "Enter" && byID("list").focus());
      }
      byID("leases").addEventListener("change", ({ target }) =>
        update({ leases: +target.checked }));
      byID("older").addEventListener("click", () => {
        writeLimit += 2 * writesPerPage;
        notify();
      });
    }
    """#)
}
