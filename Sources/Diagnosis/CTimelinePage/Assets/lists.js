// The list: health lanes, the objects at the revision on display, or the writes up to it.

import * as dom from "./dom.js";
import { renderIncidents } from "./incident.js";
import { fetchLanes, laneKeys, openLane } from "./lanes.js";
import { Loader, get, latestWrites } from "./query.js";
import { cluster, nextChoice, notify, revision, update, view, writeFilters } from "./state.js";
import { VirtualTable } from "./table.js";
import { printerColumns, tabs } from "./tabs.js";
import { buckets } from "./timeline.js";

const { byID, element, parseKey, setText } = dom;
const rowsPerPage = 200;
/** The tabs that the server searches and pages, and the most rows that they load. */
const maximumRows = { writes: 5000, health: 2000 };
const fields = ["kind", "search", "namespace", "selector", "user"];
const switches = ["external", "leases"];

/** The loaded rows of one tab. */
let data = { rows: [] };
let drawn = [];
/** The tab that has been scrolled to the open object. */
let revealed = "";
let limit = rowsPerPage;

const isOpen = (row) =>
  row.key && row.key === view.object && (view.tab !== "writes" || row.revision === view.write);

const table = new VirtualTable(byID("list"), {
  rowHeight: 34,
  identify: (row) => (row.verb ? `${row.revision} ${row.key}` : row.key),
  classify: (row) => (isOpen(row) ? "selected" : row.revision > revision() ? "later" : ""),
  open(row, click) {
    if (view.tab === "health") return openLane(row, click);
    update({ object: row.key, write: row.verb ? row.revision : 0 }, { isStep: true });
  },
});

/** Counts the statuses of `rows`, unless the server has: then they are in `counted`. */
function drawSummary(rows, counted = []) {
  const groups = new Map(counted.map((group) => [group.status, group]));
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
  const { noun, columns, rowHeight = 34 } = tabs[view.tab];
  const isLoaded = data.tab === view.tab;
  const isPaged = view.tab in maximumRows;
  // "node=NAME" matches a whole name, and every other word a part of a cell.
  const words = view.search.toLowerCase().split(/\s+/)
    .map((word) => (word.startsWith("node=") ? `${word} ` : word));
  const found = (isLoaded ? data.rows : []).filter((row) =>
    isPaged || words.every((word) => row.searchText.includes(word)));
  const rows = found.filter((row) => isPaged || !view.status || row.status === view.status);
  const isFiltered = view.status || fields.some((field) => field !== "kind" && view[field]);
  const empty = data.emptyText ??
    `No ${noun}s ${isFiltered ? "match the filters " : ""}at this revision.`;
  table.setColumns((isLoaded && data.columns) || columns, rowHeight);
  table.setRows(rows, isLoaded ? (data.isFailed ? "" : empty) : "Loading…");
  if (isLoaded && revealed !== view.tab) {
    revealed = view.tab;
    table.moveTo(rows.findIndex(isOpen));
  }
  drawSummary(found, isLoaded ? data.groups : []);
  const total = data.countText ?? dom.count(found.length, noun);
  setText(byID("count"), isLoaded && !data.isFailed ? total : "");
  byID("older").hidden = !(isLoaded && data.hasMore && limit < maximumRows[view.tab]);
}

const loader = new Loader({
  busy: (isBusy) => (byID("list").ariaBusy = isBusy),
  show(loaded) {
    data = loaded;
    setText(byID("list-notice"), data.notice);
    if (data.isPartial) loader.resume();
    // A hidden page stops reading; the next poll continues.
    if (!document.hidden) notify();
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
  const { tab, kind } = parameters;
  if (tab === "resources" && !kind) {
    return { tab, rows: [], emptyText: "Enter a kind, such as services, cm or a custom resource." };
  }
  const known = data.tab === tab && data.version;
  const response = await get("objects", { ...parameters, known }, signal);
  if (!response.rows) return data;
  for (const row of response.rows) {
    Object.assign(row, parseKey(row.key));
    const node = row.node && `node=${row.node} `;
    searchable(row, row.name, row.namespace, row.kind, row.status, row.detail, node,
      ...(row.cells ?? []));
  }
  offerNamespaces(response.rows);
  const columns = response.columns && printerColumns(response.columns, response.namespaced);
  return { ...response, tab, columns };
}

async function fetchWrites(filters, until, signal) {
  const list = await latestWrites(filters, until, limit, data.list, signal);
  const { writes, next, isPartial } = list;
  const total = dom.count(writes.length, "write");
  const progress = `Searching, ${dom.count(next - cluster.range.first, "revision")} to go`;
  const none = filters.search ? "No write in the retained history matches." : undefined;
  return {
    tab: "writes", rows: writes, list, isPartial, hasMore: next > 0 && !isPartial,
    countText: isPartial ? `${total} · ${progress}` : (next ? "Latest " : "") + total,
    emptyText: isPartial ? "Searching…" : none,
  };
}

const kindLoader = new Loader({
  show: ({ kinds }) =>
    byID("kinds").replaceChildren(...kinds.map((kind) => element("option", kind))),
  // The field works without suggestions.
  fail() {},
});

const namespaces = new Set();

function offerNamespaces(rows) {
  for (const { namespace } of rows) {
    if (!namespace || namespaces.has(namespace) || namespaces.size >= 1000) continue;
    namespaces.add(namespace);
    byID("namespaces").append(element("option", namespace));
  }
}

export function renderLists() {
  const { tab, namespace, selector, search, status } = view;
  const { last } = cluster.range;
  const at = revision();
  if (tab === "health") {
    const filters = { namespace, selector, search, status, limit };
    const { since, until } = buckets();
    const subject = [tab, view.at, view.span, view.end, filters];
    // An incident opens and closes without a write.
    const tick = Math.floor(cluster.range.now / 5000);
    loader.load(subject, `${until} ${last} ${tick}`, async (signal) => {
      const lanes = await fetchLanes({ ...filters, since, until, at, live: view.at ? 0 : 1 }, signal);
      offerNamespaces(lanes.rows);
      return { ...lanes, tab };
    });
  } else if (tab === "writes") {
    // A search also finds the writes after the revision on display.
    const filters = { ...writeFilters(), search };
    const until = search ? last : at;
    loader.load([tab, search ? 0 : view.at, filters, limit], until, (signal) =>
      fetchWrites(filters, until, signal));
  } else {
    const filters = { tab, selector, namespace, kind: tab === "resources" ? view.kind : "" };
    loader.load([view.at, filters], at, (signal) => fetchObjects({ ...filters, at }, signal));
  }
  for (const node of byID("tabs").children) {
    node.ariaSelected = node.dataset.id === tab;
    node.tabIndex = node.dataset.id === tab ? 0 : -1;
  }
  for (const field of fields) {
    if (document.activeElement !== byID(field)) byID(field).value = view[field];
  }
  byID("namespace").placeholder = cluster.range.namespace || "Namespace";
  byID("list").ariaLabel = tabs[tab].title;
  byID("browser").dataset.tab = tab;
  byID("user").hidden = byID("switches").hidden = tab !== "writes";
  byID("kind").hidden = tab !== "resources";
  if (tab === "resources") kindLoader.load(tab, 0, (signal) => get("kinds", {}, signal));
  else kindLoader.reset();
  for (const name of switches) byID(name).checked = view[name];
  setText(byID("older"), tab === "writes" ? "Load older writes" : "Load more");
  renderIncidents(tab === "health" && data.tab === tab ? data : { rows: [] });
  draw();
}

export function showTab(tab, changes = {}) {
  if (tab !== view.tab) limit = rowsPerPage;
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
    // Filters that make requests wait for a pause in typing.
    input.addEventListener("input", () => {
      clearTimeout(timer);
      if (field === "search" && !(view.tab in maximumRows)) apply();
      else timer = setTimeout(apply, 300);
    });
    input.addEventListener("change", apply);
    input.addEventListener("keydown", ({ key }) => key === "Enter" && byID("list").focus());
  }
  for (const name of switches) {
    byID(name).addEventListener("change", ({ target }) => update({ [name]: +target.checked }));
  }
  byID("list").addEventListener("keydown", (event) =>
    view.tab === "health" && table.current && laneKeys(table.current, event));
  byID("older").addEventListener("click", () => {
    limit = Math.min(limit + 2 * rowsPerPage, maximumRows[view.tab]);
    notify();
  });
}
