// The parts that all views are made of: icons, forms, tables, paging, the sheet and the toast.

/** Strokes on a grid of 24 by 24. */
const ICONS = {
  home: "M4 11l8-7 8 7v9h-5v-6H9v6H4z",
  bell: "M6 17v-6a6 6 0 0 1 12 0v6l2 1H4zM10 21h4",
  chart: "M4 4v16h16M8 15l4-6 3 3 5-6",
  site: "M9 3h6v5H9zM3 16h6v5H3zM15 16h6v5h-6zM12 8v4M6 16v-4h12v4",
  more: "M4 7h16M4 12h16M4 17h16",
  good: "M12 3a9 9 0 1 0 0 18 9 9 0 0 0 0-18M8 12l3 3 5-6",
  warn: "M12 4L2.5 20h19zM12 10v4M12 17v.1",
  bad: "M12 3a9 9 0 1 0 0 18 9 9 0 0 0 0-18M12 7v6M12 16.5v.1",
  dim: "M12 3a9 9 0 1 0 0 18 9 9 0 0 0 0-18M12 7v5l3 2",
  star: "M12 3l2.8 5.8 6.2.9-4.5 4.4 1.1 6.2-5.6-3-5.6 3 1.1-6.2L3 9.7l6.2-.9z",
  earlier: "M15 5l-7 7 7 7",
  later: "M9 5l7 7-7 7",
  plus: "M12 5v14M5 12h14",
  minus: "M5 12h14",
  close: "M6 6l12 12M18 6L6 18",
  thermometer: "M10 14V5a2 2 0 0 1 4 0v9a4 4 0 1 1-4 0",
  drop: "M12 3l5 8a6 6 0 1 1-10 0z",
  bolt: "M13 3L5 14h6v7l8-11h-6z",
  door: "M6 21V3h12v18M3 21h18M14 12v1",
  power: "M12 3v9M7 6a8 8 0 1 0 10 0",
  gauge: "M5 19a9 9 0 1 1 14 0M12 14l4-5",
};

/** @typedef {keyof typeof ICONS} Icon */
/** @typedef {"good" | "warn" | "bad" | "dim"} Tone */

/** A phone in portrait, as in the style sheets. */
const isNarrow = () => innerWidth <= 640;

/** @param {Icon} name */
const icon = name => element("svg.icon", { viewBox: "0 0 24 24", "aria-hidden": "true" }, element("path", { d: ICONS[name] }));
/** @param {Content} text */
const heading = (text, level = 2) => element("h" + level, {}, text);
/** @param {Content[]} text */
const note = (...text) => element("p.note", {}, text);
/** @param {Content} text @param {Content} detail */
const detailed = (text, detail) => [text, detail ? element("small", {}, detail) : null];
/** @param {Tone} tone @param {string} text */
const badge = (tone, text) => element(`span.badge.${tone}`, {}, text);
/** @param {string} state Of a gateway, a broker, an upload or a part. */
const stateBadge = state => badge(
  /^(ok|alive|running|connected|finished)$/.test(state) ? "good" : /dead|failed|quarantined/.test(state) ? "bad" : "warn", plainRule(state));
/** @param {Content} label @param {() => unknown} onclick @param {Attributes} more */
const button = (label, onclick, more = {}) => element("button", { type: "button", onclick, ...more }, label);
/** @param {Icon} name @param {string} label @param {() => unknown} onclick @param {Attributes} more */
const iconButton = (name, label, onclick, more = {}) => button(icon(name), onclick, { class: "square", "aria-label": label, title: label, ...more });
/** @param {string} label @param {string} name @param {Attributes} more */
const field = (label, name, more = {}) => element("label", {}, label, element("input", { name, autocapitalize: "off", autocomplete: "off", ...more }));
/** @param {string} label @param {string} name @param {string[][]} options Each is a value, and its words if they differ. @param {string} [chosen] */
const choice = (label, name, options, chosen) => element("label", {}, label,
  element("select", { name }, options.map(([value, words = value]) => element("option", { value, selected: value === chosen }, words))));
/** @param {string} id @param {Iterable<string>} values */
const suggestions = (id, values) => element("datalist", { id }, [...values].map(value => element("option", { value })));

/** @param {Record<string, Content>} members */
const figures = members => element("dl.figures", {},
  Object.entries(members).map(([name, value]) => element("div", {}, element("dt", {}, name), element("dd", {}, value))));

/** @param {string} key @param {(values: Record<string, string>, form: HTMLFormElement) => unknown} submit @param {Content[]} children */
function form(key, submit, ...children) {
  /** @param {SubmitEvent & {target: HTMLFormElement}} event */
  const onsubmit = event => {
    event.preventDefault();
    submit(Object.fromEntries([...new FormData(event.target)].map(([name, value]) => [name, String(value)])), event.target);
  };
  return element("form", { "data-key": key, onsubmit }, children);
}

/** @param {string} label @param {string} value @param {(text: string) => unknown} change */
function searchField(label, value, change) {
  /** @param {{target: HTMLInputElement}} event */
  const oninput = event => change(event.target.value);
  return element("input.search", { type: "search", "aria-label": label, placeholder: label, value, autocapitalize: "off", oninput });
}

/**
 * The search of a view. Its text is in the address, so that Back and bookmarks keep it.
 * @param {string} label
 */
const filterField = label => searchField(label, parameter("filter"), filter => replaceParameters({ filter, page: null }));

/** @template Row @param {Row[]} rows @param {number} size @param {string} name The parameter with the number of the page. */
function paged(rows, size, name = "page") {
  const last = Math.ceil(rows.length / size), page = Math.max(1, Math.min(last, Math.floor(+parameter(name)) || 1));
  const first = (page - 1) * size, shown = rows.slice(first, first + size);
  /** @param {string} label @param {number} target */
  const turn = (label, target) => button(label, () => {
    const list = document.querySelector(`[data-key="pager ${name}"]`)?.parentElement;
    replaceParameters({ [name]: target });
    list?.scrollIntoView();
  }, { disabled: target < 1 || target > last });
  const pager = last > 1 && element("div.pager", { "data-key": "pager " + name }, turn("Previous", page - 1),
    element("span", { role: "status" }, `${number(first + 1)}–${number(first + shown.length)} of ${number(rows.length)}`), turn("Next", page + 1));
  return { shown, pager };
}

/**
 * @template Row
 * @param {string} label
 * @param {string[]} columns
 * @param {Row[] | null | undefined} rows Null while they are loading.
 * @param {(row: Row) => Content[]} cells
 */
function table(label, columns, rows, cells, empty = "None.", pageParameter = "page") {
  if (!rows?.length) return note(rows ? empty : "Loading…");
  const { shown, pager } = paged(rows, 50, pageParameter);
  return element("div.table", {},
    element("table", { "aria-label": label },
      element("thead", {}, element("tr", {}, columns.map(name => element("th", { scope: "col" }, name)))),
      element("tbody", {}, shown.map(row => element("tr", {}, cells(row).map((cell, index) => element("td", { "data-label": columns[index] }, cell)))))),
    pager);
}

/**
 * The dialog for a choice.
 * @type {{title: string, content: (() => Content) | null, error: string}}
 */
const sheet = { title: "", content: null, error: "" };
const sheetElement = /** @type {HTMLDialogElement} */ (part("dialog"));

/** @param {string} title @param {() => Content} content */
function openSheet(title, content) {
  Object.assign(sheet, { title, content, error: "" });
  sheetElement.replaceChildren();
  render();
  if (!sheetElement.open) sheetElement.showModal();
}

/** @param {string} error */
function showInSheet(error) {
  sheet.error = error;
  render();
}

function closeSheet() {
  sheet.content = null;
  sheetElement.close();
}

function sheetContent() {
  return sheet.content && element("div.sheet", {},
    element("div.title", {}, element("h2", { id: "sheet-title" }, sheet.title), iconButton("close", "Close", closeSheet)),
    sheet.content(), element("p.error", { role: "alert" }, sheet.error));
}

let toastTimer = 0;

/**
 * A failure stays until it is tapped or replaced.
 * @param {string} text
 */
function toast(text, isFailure = false) {
  clearTimeout(toastTimer);
  part("#toast").textContent = text;
  part("#toast").className = isFailure ? "failure" : "";
  if (text && !isFailure) toastTimer = setTimeout(toast, 6 * SECOND, "");
}

/**
 * The keys of the actions that wait for an answer.
 * @type {Set<string>}
 */
const pendingActions = new Set();

/**
 * Runs an action, unless one with this key is still running, and shows its result.
 * @param {string} key
 * @param {() => Promise<string>} action Returns the text of its success.
 */
async function perform(key, action) {
  if (pendingActions.has(key)) return toast("Nothing was sent, as the previous request is still in progress.", true);
  const { content } = sheet;
  const isSheetStillOpen = () => content && sheet.content === content && sheetElement.open;
  pendingActions.add(key);
  sheet.error = "";
  toast("");
  render();
  try {
    const unsaved = answers.unsaved;
    const text = await action();
    if (answers.unsaved === unsaved) toast(text);
    else toast("This is in effect, but not saved yet: the gateway cannot write to its card. A restart may undo it.", true);
    if (isSheetStillOpen()) closeSheet();
  } catch (error) {
    if (isSheetStillOpen()) showInSheet(sentence(messageOf(error)));
    else toast(sentence(messageOf(error)), true);
  }
  pendingActions.delete(key);
  render();
}
