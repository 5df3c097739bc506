// What has happened while nobody looked: alarms that have come and gone, the night's extremes, and yesterday's totals.

const ROWS_OF_ONE_KIND = 3;

const nightExtremes = new Resource("the night's temperatures", RARELY, loadChart);
const yesterdaysUse = new Resource("yesterday's consumption", RARELY, loadChart);
const yesterdaysRuns = new Resource("yesterday's run time", RARELY, loadChart);

/**
 * The key is a list of paths as JSON.
 * @type {Resource<API.Chart[]>}
 */
const alarmExtremes = new Resource("the extremes of alarms", DAY, paths => Promise.all(JSON.parse(paths).map(loadChart)));

/** @typedef {{began: AlarmEvent, ended: number, count: number, reading?: Reading}} MissedAlarm It spans all the times that the alarm was active. */

/**
 * The alarms that have ended without an acknowledgement, newest first. They stay until this browser has seen them.
 * @returns {MissedAlarm[]}
 */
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
  return [...spells.values()].reverse()
    .map(list => ({ began: list[0].began, ended: list[list.length - 1].ended, count: list.length, reading: findReading(list[0].began.series) }));
}

/**
 * The side of the limit that a number has crossed. An alarm on a flag, an aggregate or silence has none.
 * @param {MissedAlarm} alarm
 */
const crossingOf = ({ began, reading }) => typeof reading?.value === "number" ? / is (-?[\d.]+)[^,]*, (below|above) (-?[\d.]+)/.exec(began.text) : null;

/**
 * Gives the worst value of the alarm, or else the one with which it began.
 * @param {MissedAlarm} alarm
 * @param {API.ChartTrace | undefined} trace
 */
function missedDetail(alarm, trace) {
  const { began, reading } = alarm, [, first, side, limit] = crossingOf(alarm) ?? [], isLow = side === "below";
  const extreme = isLow ? trace?.lowest : trace?.highest, factor = (reading && meaningOf(reading)?.display_factor) ?? 1;
  if (!reading || !extreme || (extreme.value < +first * factor) !== isLow) return alarmDetail(began).replace(" is ", " was ");
  return `${labelOf(reading)} ${isLow ? "fell" : "rose"} to ${amount(rounded(extreme.value), trace?.unit)}, ${side} ${number(+limit * factor)}`;
}

/** @param {MissedAlarm[]} missed @param {boolean} isFolded */
function missedItem(missed, isFolded) {
  const shown = missed.slice(0, 5), crossed = shown.filter(crossingOf);
  const paths = crossed.flatMap(({ began, ended, reading }) => reading ? chartPath([seriesOf(reading)], { since: began.t, until: ended + 1 }, { every: "total" }) : []);
  const charts = alarmExtremes.read(JSON.stringify(paths));
  const rows = shown.map(alarm => {
    const { began, ended, count, reading } = alarm, title = alarmTitle(began.alarm, began.series);
    return element("li", {}, element("strong", {}, reading ? element("a", { href: chartLink(reading, { since: began.t - 3 * HOUR, until: ended + 3 * HOUR }) }, title) : title),
      element("small", {}, `${count > 1 ? `${count} times from` : "From"} ${moment(began.t)} to ${moment(ended)}. `, missedDetail(alarm, charts?.[crossed.indexOf(alarm)]?.traces[0])));
  });
  const markSeen = () => {
    remembered.set("seen", String(Math.max(...alarmHistory.value?.map(({ t }) => t) ?? [])));
    render();
  };
  const title = `${counted(missed.length, "alarm")} ended since you last looked`;
  const body = [
    element("div.what", {}, !isFolded && element("small", {}, title), element("ul", {}, rows),
      missed.length > rows.length && element("a", { href: "#alarms" }, `${missed.length - rows.length} more`)),
    button("Seen", markSeen),
  ];
  return isFolded ? element("details.problem.warn", { "data-key": "missed" }, element("summary", {}, icon("dim"), title), element("div.alarm.missed", {}, body))
    : element("article.alarm.missed.warn", { "data-key": "missed" }, icon("dim"), body);
}

/**
 * Favourites count most, and then the values and relays that an alarm or a control uses.
 * @param {Device} device
 * @param {Reading} reading
 */
function importanceOf({ id, settings }, reading) {
  const isWatched = rules.value?.alarms.some(alarm => watches(alarm, reading))
    || rules.value?.controls.some(control => control.series === `${id}/${reading.metric}` || control.devices.includes(id));
  return 2 * +settings.favourite + Number(isWatched);
}

/** @param {Partial<API.ChartTrace>} trace */
function summaryText({ kind, total, lowest, highest, unit }) {
  if (total != null) return kind === "flag" ? runTime(total) : amount(roughly(total), unit);
  if (!lowest || !highest) return "";
  return (lowest.value === highest.value ? "" : `${number(roughly(lowest.value))} to `) + amount(roughly(highest.value), unit);
}

/**
 * The most important values. Among equals, the largest use or the coldest night leads, and each quantity gets a row before any gets a second.
 * @param {Device[]} devices
 * @param {Resource<API.Chart>} resource
 * @param {Span} range
 * @param {(device: Device) => Reading[]} select
 */
function summaryRows(devices, resource, range, select) {
  const candidates = devices.flatMap(device => select(device).map((reading, index) =>
    ({ reading, label: index ? `${device.name} · ${meaningOf(reading)?.total_label ?? labelOf(reading)}` : device.name, importance: importanceOf(device, reading) })));
  candidates.sort((one, other) => other.importance - one.importance);
  const totals = readMeterTotals(resource, candidates.map(({ reading }) => reading), range);
  const rows = candidates.map(candidate => {
    const trace = totals?.get(candidate.reading), quantity = `${meaningOf(candidate.reading)?.quantity} ${trace?.unit}`;
    const size = trace?.total ?? -(trace?.lowest?.value ?? 0);
    return { ...candidate, quantity, size, label: candidate.label + gapRemark(trace), value: trace && summaryText(trace) };
  }).filter(row => row.value || !totals).sort((one, other) => other.importance - one.importance || other.size - one.size);
  const leading = rows.filter(row => row.importance > 1 || row === rows.find(other => other.quantity === row.quantity));
  // A row takes its place before its answer comes, so that the switches below do not move under a finger.
  return [...new Set([...leading, ...rows])].slice(0, ROWS_OF_ONE_KIND)
    .map(({ reading, label, value = "…" }) => ({ label, value, href: meterLink(reading, { since: range.since, until: range.until }) }));
}

/** @param {Device} device */
const mainTemperature = device => isSilent(device) ? []
  : cardValues(device).filter(reading => meaningOf(reading)?.quantity === "temperature" && !isDiagnostic(reading)).slice(0, 1);

/** @param {Device[]} devices */
function morningCard(devices) {
  if (!rules.value || !relays.value) return null;
  const yesterday = periodRange("day", atHour(now(), 12, -1)), night = nightRange(yesterday.since);
  const groups = [
    summaryGroup(now() < night.until ? "Tonight" : "Last night", summaryRows(devices, nightExtremes, night, mainTemperature)),
    summaryGroup("Used yesterday", summaryRows(devices, yesterdaysUse, yesterday, device => device.readings.filter(isMeter).filter(isFirstTariff))),
    summaryGroup("Ran yesterday", summaryRows(devices, yesterdaysRuns, yesterday, device => device.readings.filter(({ metric }) => metric === "switched"))),
  ];
  const starts = rules.value.controls.filter(({ next_t }) => next_t).sort((one, other) => Number(one.next_t) - Number(other.next_t));
  groups.push(summaryGroup("Next on the schedule",
    starts.slice(0, ROWS_OF_ONE_KIND).map(({ name, next_t }) => ({ label: plainRule(name), value: moment(Number(next_t)), href: "#limits" }))));
  return groups.some(Boolean) && element("section.card.morning", { "aria-label": "The last day" }, groups);
}

/** @param {string} title @param {{label: string, value: string, href: string}[]} rows */
const summaryGroup = (title, rows) => rows.length > 0 && element("div", { "data-key": title }, heading(title), rows.map(({ label, value, href }) =>
  element("a.reading", { href, "aria-label": `${title}, ${label}: ${value}` }, element("span.label", {}, label), element("span.value", {}, value))));
