// The places of a site, and the small chart of the last day that each of them has.

/** @typedef {{name: string, members: Device[], subject?: Reading}} Place `subject` is the value of its chart. */

/** Each costs a few kilobytes, and a page may be open on a metered link. */
const MOST_GLANCES = 12;

/**
 * The key is a list of series as JSON. A chart that has hardly begun is loaded again soon.
 * @type {Resource<Trace[]>}
 */
const glances = new Resource("the charts", () => glances.value?.every(({ steps }) => steps.length < 12) ? MINUTE : RARELY, async key => {
  /** @type {Series[]} */
  const list = JSON.parse(key), until = Math.round(now());
  const { traces, ...chart } = await loadChart(chartPath(list, { since: until - DAY, until }));
  return traces.map((trace, index) => ({ ...chart, ...trace, series: list[index], hasEdges: trace.kind === "flag" }));
});

/**
 * A counter would turn the steps of all series in a request into hours.
 * @param {Reading | undefined} reading
 * @returns {reading is Reading}
 */
const hasGlance = reading => reading != null && typeof reading.value !== "string" && !meaningOf(reading)?.kind.endsWith("counter");

/**
 * The values that controls follow, numbers first.
 * @param {Control[]} controls
 */
const followedValues = controls => controls.map(control => findReading(control.series ?? "")).filter(hasGlance)
  .sort((one, other) => +(typeof other.value === "number") - +(typeof one.value === "number"));

/**
 * The value that tells most about a place: one that switches its relays, or else its most important one, preferably a temperature.
 * @param {Device[]} members
 */
function mainValueOf(members) {
  const [followed] = followedValues(members.flatMap(device => controlsOf(device.id)));
  // The devices without a place have nothing in common.
  if (followed || !members[0].settings.group) return followed;
  const candidates = members.flatMap(device => cardValues(device).filter(hasGlance).map(reading => ({
    reading, weight: 4 * importanceOf(device, reading) + 8 * +(typeof reading.value === "number") + +(meaningOf(reading)?.quantity === "temperature"),
  })));
  return candidates.sort((one, other) => other.weight - one.weight)[0]?.reading;
}

/**
 * Sorted by name. The devices without a place come last, under an empty name.
 * @param {Device[]} devices
 * @returns {Place[]}
 */
function placesOf(devices) {
  /** @type {Map<string, Device[]>} */
  const places = new Map();
  for (const device of devices) appendTo(places, device.settings.group, device);
  return [...places].sort(([one], [other]) => +!one - +!other || compareNames(one, other)).map(([name, members]) => ({ name, members, subject: mainValueOf(members) }));
}

/**
 * Loads the last day of some values and of their relays in one request.
 * @param {Reading[]} subjects
 * @returns {(subject: Reading) => Content} Makes the card of one of them.
 */
function readGlances(subjects) {
  const shown = [...new Set(subjects)].slice(0, MOST_GLANCES), list = shown.map(seriesOf);
  const traces = list.length ? glances.read(JSON.stringify([...list, ...list.flatMap(relaySeriesOf)].slice(0, SERIES_PER_REQUEST))) : null;
  /** @param {Series} series */
  const traceOf = series => traces?.find(trace => isSameSeries(trace.series, series));
  return subject => {
    const series = seriesOf(subject), trace = traceOf(series);
    return shown.includes(subject) && glanceCard(subject, trace && { ...trace, runs: relaySeriesOf(series).flatMap(relay => traceOf(relay) ?? []) });
  };
}

/**
 * The image has the size of its box, so that its text keeps its size. The time before the first reading is left out.
 * @param {Trace} trace
 * @param {Element} box
 */
function glancePlot(trace, { clientWidth: width, clientHeight: height }) {
  const scale = timeScale(Math.min(trace.steps[0].t, trace.until - HOUR), trace.until, width), top = 10, bottom = height - AXIS_HEIGHT + 2;
  return element("svg", { viewBox: `0 0 ${width} ${height}`, "aria-hidden": "true" }, panel([trace], [trace], scale, top, bottom - top, null), timeAxis(scale, bottom));
}

/** @param {Reading} reading @param {Trace | undefined} trace */
function glanceCard(reading, trace) {
  const key = "chart " + seriesKey(reading, reading.gateway), title = typeof reading.value === "boolean" ? subjectOf(reading) : titleOf(reading);
  const box = document.querySelector(`[data-key="${CSS.escape(key)}"] .plot`);
  // The box has a size only after its first rendering.
  if (!box) renderSoon();
  const range = trace && (trace.kind === "flag" ? `${stateTimeLabel(trace.series).toLowerCase()} ${runTime(notableTime(trace))}` : summaryText(trace));
  return element(`a.card.glance.${hasAlarm(reading) ? "alarming" : ""}`, { href: chartLink(reading), "data-key": key, "aria-label": `Chart of ${title}` },
    element("div.title", {}, heading(title, 3), element(`span.value.${isStale(reading) ? "stale" : ""}`, {}, displayText(reading, roughly))),
    element("div.plot", {}, trace && (trace.steps.length ? box && glancePlot(trace, box) : note("No readings in the last 24 hours."))),
    element("div.totals", {}, trace && trace.steps.length > 0 && [element("span", {}, "24 h: ", range), runsKey(trace)]));
}

/** The charts of all controls and places. */
function chartGallery() {
  if (!rules.value || !meanings.value) return null;
  const ofPlaces = placesOf(allDevices().filter(hasCard)).flatMap(({ subject }) => subject ?? []);
  const subjects = [...new Set([...ofPlaces, ...followedValues(rules.value.controls)])];
  return subjects.length > 0 && element("div.gallery", {}, subjects.map(readGlances(subjects)));
}
