// The banner above the lanes: when a workload broke, and the change before it.

import * as dom from "./dom.js";
import { openWrite, summary, when } from "./lanes.js";
import { cluster, view } from "./state.js";
import { rewind, zoom } from "./timeline.js";

const { byID, element } = dom;
let drawn = "";

const shellWord = (text) =>
  /^[\w/.:@-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;

function action(label, perform) {
  const node = dom.button("button", perform, label);
  node.dataset.id = label;
  return node;
}

function headline({ name, namespace, incident: { start, end, state, reason } }) {
  const verb = state === "down" ? "down" : "degraded";
  const period = start.time ? `since ${when(start.time)}` : "since before this period";
  const past = `${start.time ? `from ${when(start.time)} ` : ""}until ${end && when(end.time)}`;
  return element("h2", `${namespace ? `${namespace}/` : ""}${name} `,
    end ? `was ${verb} ${past}` : `is ${verb} ${period}`, reason && element("code", reason));
}

function cause({ key, incident: { start, reason, suspect, isExamined, finding, revert } }) {
  if (!start.time) return element("p", "It was already broken at the oldest revision read.");
  if (!isExamined) {
    const command = `taffrail log why ${shellWord(key)}${cluster.range.flags}`;
    return element("p", "For the cause, run ", element("code", command));
  }
  if (!suspect) {
    return element("p", "No change by a person or tool was found that explains it.");
  }
  const gap = start.time - suspect.time;
  const time = gap < 1000 ? "just before" : `${dom.duration(gap)} earlier`;
  return element("p", `${finding ? "Cause" : "Suspect"}, ${time}: `,
    dom.author(suspect), " ", element("code", summary(suspect, key)),
    finding && finding !== reason && `. Since then, ${finding}`,
    revert && " · Undo: ", revert && element("code", revert));
}

/** Shows the incident of the open workload, or else the first one among `rows`. */
export function renderIncident(rows) {
  const broken = rows.filter((row) => row.incident);
  const row = broken.find(({ key }) => key === view.object) ?? broken[0];
  const banner = byID("incident");
  banner.hidden = !row;
  const id = JSON.stringify([row?.key, row?.incident, dom.day(cluster.range.now)]);
  if (!row || id === drawn) return;
  drawn = id;
  const { start, end, suspect, owner, undoNotes, limits } = row.incident;
  banner.classList.toggle("over", Boolean(end));
  const first = suspect ?? start;
  const actions = !start.time ? [] : [
    suspect && action("Show the change", () => openWrite(suspect)),
    action("Show the failure", () => openWrite(start)),
    action("Rewind to before", () => rewind(first.revision - 1, { isStep: true })),
    action("Zoom", () => zoom(first.time, end?.time ?? cluster.range.now)),
  ];
  dom.replaceKeepingFocus(banner, [
    element("div.text", headline(row), cause(row),
      undoNotes && element("p", undoNotes), owner && element("p", `Owner: ${owner}`),
      limits && element("p", `Search cut short: ${limits}`)),
    element("div.actions", ...actions),
  ]);
}
