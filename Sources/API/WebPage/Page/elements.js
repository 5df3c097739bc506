// Elements and texts. Everything from a gateway becomes a text node or the value of an attribute, never markup.

function element(name, attributes, ...children) {
  const node = ["svg", "path"].includes(name)
    ? document.createElementNS("http://www.w3.org/2000/svg", name) : document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) node.setAttribute(key, value);
  node.append(...children.flat(Infinity).filter(child => child != null && child !== false && child !== ""));
  return node;
}

// Changes only what differs, so that focus, typed text and the place of a screen reader stay.
function patch(old, next) {
  const children = [...next.childNodes];
  children.forEach((child, index) => {
    const present = old.childNodes[index];
    if (!present) return old.append(child);
    if (present.nodeName !== child.nodeName || present.id !== child.id) return present.replaceWith(child);
    if (child.nodeType === Node.TEXT_NODE) return present.data === child.data || (present.data = child.data);
    for (const name of present.getAttributeNames()) if (!child.hasAttribute(name)) present.removeAttribute(name);
    for (const { name, value } of child.attributes) if (present.getAttribute(name) !== value) present.setAttribute(name, value);
    patch(present, child);
  });
  while (old.childNodes.length > children.length) old.lastChild.remove();
}

const ROWS = 200;
const number = value => value == null ? "–"
  : value.toLocaleString(undefined, Math.abs(value) >= 1e5 ? { maximumFractionDigits: 0 } : { maximumSignificantDigits: 6 });
const amount = (value, unit) => (typeof value === "number" ? number(value) : String(value)) + (unit ? " " + unit : "");
const sum = values => Object.values(values).reduce((total, value) => total + value, 0);
const reasons = counts => Object.entries(counts).map(([reason, count]) => `${number(count)} ${reason}`).join(", ");
const megabytes = bytes => bytes == null ? "–" : amount(Math.round(bytes / 1e5) / 10, "MB");
const moment = time => new Date(time).toLocaleString(undefined, { dateStyle: "medium", timeStyle: "medium" });
// The gateway reads a plus as a plus.
const query = members => String(new URLSearchParams(members)).replaceAll("+", "%20");

function duration(seconds) {
  const [size, unit] = [[86400, "d"], [3600, "h"], [60, "min"]].find(([size]) => seconds >= 2 * size) ?? [1, "s"];
  return `${Math.max(0, Math.floor(seconds / size))} ${unit}`;
}

const heading = (text, level = 2) => element("h" + level, {}, text);
const note = text => element("p", { class: "dim" }, text);
const detailed = (text, detail) => [text, detail ? element("small", {}, detail) : null];
const badge = word => element("span", {
  class: /^(ok|alive|running|connected|finished)$/.test(word) ? "good" : /dead|failed|quarantined/.test(word) ? "bad" : "warn",
}, word);
const figures = members =>
  element("dl", {}, Object.entries(members).map(([name, value]) => element("div", {}, element("dt", {}, name), element("dd", {}, value))));
const field = (label, name, more = {}) => element("label", {}, label, element("input", { name, autocapitalize: "off", ...more }));
const form = (id, button, ...fields) => element("form", { id }, fields, element("button", {}, button));

function table(label, columns, rows, cells, empty = "None.") {
  if (!rows?.length) return element("div", {}, note(rows ? empty : "Loading…"));
  return element("div", {},
    element("table", { "aria-label": label },
      element("thead", {}, element("tr", {}, columns.map(name => element("th", { scope: "col" }, name)))),
      element("tbody", {}, rows.slice(0, ROWS).map(row =>
        element("tr", {}, cells(row).map((cell, index) => element("td", { "data-label": columns[index] }, cell)))))),
    rows.length > ROWS && note(`The first ${ROWS} of ${number(rows.length)}.`));
}

// Steps are {t, min, max, mean}. The line breaks where readings are missing for five times as long as usual.
function plot(steps, since, until, unit) {
  const low = Math.min(...steps.map(step => step.min)), high = Math.max(...steps.map(step => step.max));
  const x = time => ((time - since) / (until - since) * 100).toFixed(2);
  const y = value => high > low ? ((high - value) / (high - low) * 100).toFixed(2) : 50;
  const gaps = steps.map((step, index) => step.t - (steps[index - 1]?.t ?? -Infinity));
  const usual = [...gaps].sort((one, other) => one - other)[(gaps.length - 1) >> 1];
  const line = steps.map((step, index) => `${index && gaps[index] <= 5 * usual ? "L" : "M"}${x(step.t)} ${y(step.mean)}h0`);
  const ranges = steps.filter(step => step.max > step.min).map(step => `M${x(step.t)} ${y(step.min)}V${y(step.max)}`);
  const label = `From ${amount(steps[0].mean, unit)} to ${amount(steps.at(-1).mean, unit)}; lowest ${number(low)}, highest ${number(high)}`;
  const image = element("svg", { viewBox: "0 0 100 100", preserveAspectRatio: "none", role: "img", "aria-label": label },
    element("path", { class: "range", d: ranges.join("") }), element("path", { d: line.join("") }));
  return { image, low, high };
}

const sparkline = values => values?.length > 1
  && plot(values.map((value, t) => ({ t, min: value, max: value, mean: value })), 0, values.length - 1).image;
