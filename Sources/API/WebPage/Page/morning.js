// What has happened while nobody looked: alarms that have come and gone, the night's extremes, and yesterday's totals.

const ROWS_OF_ONE_KIND = 3;

/** @typedef {{since: number, until: number, aggregate: string, series: {device: string, metric: string}[]}} SummaryRequest */
/**
 * The key is a list of SummaryRequest as JSON. Each answer has one row for each series that is known for its time.
 * @type {Resource<WindowRow[][]>}
 */
const summaries = new Resource("the summary of the last day", RARELY, key => Promise.all(JSON.parse(key).map(loadSummary)));

/** @param {SummaryRequest} wanted @returns {Promise<WindowRow[]>} */
async function loadSummary({ series, ...range }) {
  if (!series.length) return [];
  const { rows } = await getLines("v1/series", { ...range, points: 1, device: series.map(({ device }) => device), metric: series.map(({ metric }) => metric) });
  // The answer for a single series does not name it.
  return rows.map(row => ({ ...series[0], ...row }));
}

/** Alarms that have ended without an acknowledgement. They stay until this browser has seen them. */
function missedAlarms() {
  const seenUntil = +remembered.get("seen"), events = alarmHistory.read() ?? [];
  /** @type {Map<string, {began: AlarmEvent, ended: number}[]>} */
  const spells = new Map();
  /** @type {Map<string, AlarmEvent>} */
  const open = new Map();
  for (const event of [...events].reverse().filter(({ alarm }) => alarm !== "(faults)")) {
    const key = `${event.alarm}\n${event.series}`, began = open.get(key);
    if (event.state === "active" && !began) open.set(key, event);
    if (event.state === "cleared" && began && event.t > Math.max(seenUntil, now() - 7 * DAY)) appendTo(spells, key, { began, ended: event.t });
    if (["cleared", "acknowledged"].includes(event.state)) open.delete(key);
  }
  if (!spells.size) return null;
  const rows = [...spells.values()].reverse().slice(0, 5).map(list => {
    const [{ began }] = list, { ended } = list[list.length - 1], reading = findReading(began.series), title = alarmTitle(began.alarm, began.series);
    return element("li", {}, element("strong", {}, reading ? element("a", { href: chartLink(reading, { since: began.t - 3 * HOUR, until: ended + 3 * HOUR }) }, title) : title),
      element("small", {}, `${list.length > 1 ? `${list.length} times from` : "From"} ${moment(began.t)} to ${moment(ended)}. ${alarmDetail(began).replace(/ is (?=-?\d)/, " was ")}`));
  });
  const markSeen = () => {
    remembered.set("seen", String(Math.max(...events.map(({ t }) => t))));
    render();
  };
  return element("article.alarm.warn", { "data-key": "missed" }, icon("dim"),
    element("div.what", {}, element("small", {}, "Since you last looked, and over now"), element("ul", {}, rows),
      spells.size > rows.length && element("a", { href: "#alarms" }, `${spells.size - rows.length} more`)),
    element("div.actions", {}, button("Seen", markSeen)));
}

/** @param {Device[]} devices */
function morningCard(devices) {
  if (!meanings.value || !relays.value) return null;
  const preferred = [...devices].sort((one, other) => +other.settings.favourite - +one.settings.favourite);
  /** @param {(device: Device) => Reading[]} select */
  const pick = select => preferred.flatMap(select).slice(0, ROWS_OF_ONE_KIND);
  const yesterday = dayRange(atHour(now(), 12, -1), false), night = dayRange(yesterday.since, true);
  /** @type {{title: string, aggregate: string, range: {since: number, until: number}, readings: Reading[], text: (row: WindowRow) => string | false}[]} */
  const kinds = [
    {
      title: now() < night.until ? "Tonight" : "Last night", aggregate: "lowest,highest", range: night,
      readings: pick(device => isSilent(device) ? [] : cardValues(device).filter(reading => meaningOf(reading)?.quantity === "temperature" && !isDiagnostic(reading)).slice(0, 1)),
      text: ({ lowest, highest, unit }) => lowest != null && `${number(lowest)} to ${amount(highest, unit)}`,
    },
    {
      title: "Used yesterday", aggregate: "increase", range: yesterday, readings: pick(mainCounters),
      text: ({ increase, unit }) => increase != null && amount(+increase.toPrecision(4), unit),
    },
    {
      title: "Ran yesterday", aggregate: "time_on", range: yesterday, readings: pick(device => device.readings.filter(({ metric }) => metric === "switched")),
      text: ({ time_on }) => time_on != null && runTime(time_on),
    },
  ];
  const answers = summaries.read(JSON.stringify(kinds.map(({ range, aggregate, readings }) =>
    ({ ...range, aggregate, series: readings.map(({ device, metric }) => ({ device, metric })) }))));
  const groups = kinds.map(({ title, range, readings, text }, index) => summaryGroup(title, readings.flatMap(reading => {
    const row = answers?.[index].find(({ device, metric }) => device === reading.device && metric === reading.metric);
    // A row takes its place before its answer comes, so that the switches below do not move under a finger.
    const value = !answers && !summaries.error ? "…" : row && text({ unit: unitOf({ ...reading, gateway: "" }), ...row });
    return value ? [{ label: nameOf(reading.device), value, href: chartLink(reading, range) }] : [];
  })));
  const starts = (rules.value?.controls ?? []).filter(({ next_t }) => next_t).sort((one, other) => Number(one.next_t) - Number(other.next_t));
  groups.push(summaryGroup("Next on the schedule",
    starts.slice(0, ROWS_OF_ONE_KIND).map(({ name, next_t }) => ({ label: plainRule(name), value: moment(Number(next_t)), href: "#limits" }))));
  return groups.some(Boolean) && element("section.card.morning", { "aria-label": "The last day" }, groups);
}

/** @param {string} title @param {{label: string, value: string, href: string}[]} rows */
const summaryGroup = (title, rows) => rows.length > 0 && element("div", { "data-key": title }, heading(title, 3), rows.map(({ label, value, href }) =>
  element("a.reading", { href, "aria-label": `${title}, ${label}: ${value}` }, element("span.label", {}, label), element("span.value.number", {}, value))));
