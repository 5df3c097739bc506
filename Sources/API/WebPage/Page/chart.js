// The view of charts: which series it shows, the plot, and a legend with their values.

const MOST_SERIES = 6;

/**
 * The key is the address.
 * @type {Resource<Trace[]>}
 */
const chartTraces = new Resource("the chart", () => {
  const range = chosenRange();
  return range && range.until > now() - MINUTE ? Math.max(3 * SECOND, Math.min((range.until - range.since) / 800, 10 * MINUTE)) : 10 * MINUTE;
}, async () => {
  const range = chosenRange();
  if (!range) return [];
  const chosen = chosenSeries(), traces = await Promise.all([...chosen, ...shadedRelays(chosen)].map(series => loadTrace(series, range)));
  const runs = traces.splice(chosen.length);
  return traces.map(trace => ({ ...trace, runs }));
});
/**
 * They stay on the screen while another range is loading.
 * @type {Trace[]}
 */
let previousTraces = [];

/**
 * A gateway is named only if it tells two devices apart, so that a chart continues after a takeover.
 * @param {Reading} reading
 * @returns {Series}
 */
function seriesOf({ device, metric, gateway }) {
  return { device, metric, gateway: catalog.devices.some(other => other.id === device && other.gateway) ? gateway : "" };
}

/** @param {Reading} reading @param {Members} range */
const chartLink = (reading, range = {}) => link("series", { ...seriesOf(reading), ...range });
/** @param {Series} one @param {Series} other */
const isSameSeries = (one, other) => one.device === other.device && one.metric === other.metric && one.gateway === other.gateway;
/** @param {Series} series */
const seriesTitle = series => titleOf(series) + (gatewayFilter(series) && ` on ${series.gateway}`);

/**
 * The address has the first series as `device`, `metric` and `gateway`, and the others as JSON in `with`.
 * @returns {Series[]}
 */
function chosenSeries() {
  let others;
  try {
    others = JSON.parse(parameter("with")).filter(Array.isArray);
  } catch {
    others = [];
  }
  return [[parameter("device"), parameter("metric"), parameter("gateway")], ...others].filter(([device, metric]) => device && metric)
    .slice(0, MOST_SERIES).map(([device, metric, gateway]) => ({ device: String(device), metric: String(metric), gateway: String(gateway ?? "") }));
}

/**
 * A comparison has no runs, as their colours are those of its lines.
 * @param {Series[]} chosen
 */
const shadedRelays = chosen => chosen.length === 1 ? relaySeriesOf(chosen[0]) : [];

/** @param {Series[]} list */
function seriesLink([first, ...others]) {
  const rest = others.map(({ device, metric, gateway }) => gateway ? [device, metric, gateway] : [device, metric]);
  return changedLink({ device: first?.device, metric: first?.metric, gateway: first?.gateway, filter: null, with: rest.length ? JSON.stringify(rest) : null });
}

/**
 * Values with the unit of the chart come first, and among them those of favourites.
 * @param {string} filter
 */
function seriesChoices(filter) {
  const chosen = chosenSeries(), unit = chosen[0] && latestOf(chosen[0])?.unit, matches = matcher(filter), limit = 40;
  const found = allDevices().filter(device => !isHidden(device) && matches(device.searchText)).flatMap(device => device.readings.map(reading => ({
    reading, title: `${device.name} · ${labelOf(reading, device.settings)}`, rank: 2 * +(unit != null && reading.unit === unit) + +device.settings.favourite,
    text: `${device.id} ${device.settings.group} ${reading.metric}`,
  }))).filter(({ reading, title, text }) => matches(`${title} ${text}`.toLowerCase())
    && !chosen.some(series => series.device === reading.device && series.metric === reading.metric && isSameSeries(series, seriesOf(reading))));
  found.sort((one, other) => other.rank - one.rank);
  return [
    found.length ? element("ul.rows.menu", {}, found.slice(0, limit).map(({ reading, title }) => element("li", { "data-key": title },
      element("a", { href: seriesLink([...chosen, seriesOf(reading)]), "aria-label": title }, element("span", {}, title),
        element(`span.${isStale(reading) ? "stale" : "current"}`, {}, displayText(reading)))))) : note("No value matches."),
    found.length > limit && note(`Search to find the other ${number(found.length - limit)}.`),
  ];
}

function chooseSeries() {
  let filter = "";
  openSheet("Compare with", () => [searchField("Search values", "", text => {
    filter = text;
    render();
  }), seriesChoices(filter)]);
}

/** @param {Trace} trace @param {number} cursor */
function valueAtCursor(trace, cursor) {
  const step = stepAt(trace, cursor);
  if (!step) return "no reading";
  if (trace.kind === "counter") return useText(step.value, trace.unit) + gapRemark(step);
  const { lowest = step.value, highest = step.value } = step, value = lowest === highest ? lowest : step.reading;
  if (trace.kind === "flag") return value == null ? "changing" : valueText(trace.series, value > 0);
  return value == null ? `${number(rounded(lowest))} to ${amount(rounded(highest), trace.unit)}` : amount(rounded(value), trace.unit);
}

/**
 * Bars and long steps are named by their whole time, unless the traces have different steps.
 * @param {Trace[]} traces
 * @param {number} cursor
 */
function timeAtCursor([first, ...others], cursor) {
  const step = stepAt(first, cursor), span = first.until - first.since;
  const isLong = first.every || !first.hasEdges && span > 8 * DAY;
  if (step && isLong && others.every(trace => trace.every === first.every)) return rangeText({ since: step.t, until: step.end_t });
  return span < 4 * HOUR ? `${shortDate(cursor)}, ${exactTime(cursor)}` : dateAndTime(cursor);
}

/**
 * The lines that yield a counter's total.
 * @param {Trace} trace
 */
function arithmetic({ account, total, unit }) {
  if (!account || total == null) return null;
  /** @type {[string, number][]} */
  const lines = [["Last reading", account.last], ["− First reading", account.first]];
  if (account.added) lines.push(["+ Added for resets and falls", account.added]);
  if (account.left_out) lines.push(["− Left out", account.left_out]);
  lines.push(["= Total", total]);
  return element("div.arithmetic", { role: "group", "aria-label": "How the total follows from the meter" }, lines.map(([label, value]) =>
    element("div", {}, element("span", {}, label), element("span", {}, value.toLocaleString(undefined, { maximumFractionDigits: 3 }) + unitSuffix(unit)))));
}

/** @param {Trace} trace */
function foldedNotes({ notes, notes_summary: summary }) {
  const lines = notes.map(text => element("small.warn", {}, sentence(text)));
  return summary && notes.length > 1 ? element("details.notes", {}, element("summary.warn", {}, `${counted(notes.length, "note")}: ${summary}`), lines) : lines;
}

/**
 * Such as "Time open".
 * @param {Series} series
 */
function stateTimeLabel(series) {
  const word = valueText(series, notableState(series)).toLowerCase();
  return word === "yes" ? "Time “yes”" : "Time " + word;
}

/**
 * The key to the shaded runs, with their totals.
 * @param {Trace} trace
 */
const runsKey = trace => trace.runs?.map(({ series, total }) =>
  element("span.key." + runColour(trace, series.device), {}, `${nameOf(series.device)} ${total == null ? "has not reported" : total ? "ran " + runTime(total) : "did not run"}`));

/**
 * The use of a meter, if the chart has all its tariffs.
 * @param {Trace[]} traces
 */
function tariffsTotal(traces) {
  const readings = traces.map(trace => latestOf(trace.series)), tariffs = readings[0] ? tariffsOf(readings[0]) : [];
  if (tariffs.length < 2 || !tariffs.every(tariff => readings.includes(tariff))) return null;
  const sum = sumOfTariffs(tariffs, tariffs.map(tariff => traces[readings.indexOf(tariff)]), traces[0].since);
  return sum.total != null && element("span", {}, "Total of all tariffs ", element("strong", {}, useText(sum.total, traces[0].unit)), gapRemark(sum));
}

/** @param {Trace} trace @param {number} index @param {boolean} isLoading */
function legendEntry(trace, index, isLoading) {
  const { series, kind, unit, total, steps, texts = [] } = trace, reading = latestOf(series), all = chosenSeries();
  /** @param {string} label @param {Content} value */
  const fact = (label, value) => element("div", {}, element("dt", {}, label), element("dd", {}, isLoading ? "…" : value));
  const facts = [
    kind === "number" && Object.entries({ Lowest: trace.lowest, Highest: trace.highest })
      .map(([label, extreme]) => extreme && fact(label, detailed(amount(rounded(extreme.value), unit), dateAndTime(extreme.t)))),
    total != null && (kind === "flag" ? fact(stateTimeLabel(series), runTime(notableTime(trace))) : fact("Total", useText(total, unit) + gapRemark(trace))),
  ];
  const limits = kind === "flag" ? alarmsOn(series).flatMap(alarm => alarmingState(alarm, series) ? `${plainRule(alarm.name)}: when ${alarmingState(alarm, series)}` : [])
    : limitsOf(series).filter(limit => !limit.relay).map(limit => limit.label + unitSuffix(unit));
  const isEmpty = !isLoading && !texts.length && !steps.some(step => step.t >= trace.since);
  return element(`article.card.legend.series-${index}`, { "data-key": JSON.stringify(series) },
    element("div.title", {}, heading(element("a", { href: link("device", { id: series.device, gateway: series.gateway }) }, seriesTitle(series))),
      all.length > 1 && iconButton("close", `Remove ${seriesTitle(series)}`, () => location.hash = seriesLink(all.filter(other => !isSameSeries(other, series))))),
    element("dl", {}, facts, reading && element("div", {}, element("dt", {}, kind === "counter" ? "Meter reading" : "Latest"),
      element(`dd.${kind}.${isStale(reading) ? "stale" : "current"}`, {}, detailed(displayText(reading), ago(reading.t))))),
    !isLoading && arithmetic(trace),
    trace.every && element("small", {}, `Each bar is the consumption per ${trace.every}.`,
      steps.some(step => step.after_gap) && " A pale, dashed bar includes the consumption during the preceding gap."),
    isEmpty && note(steps.length ? "No change in this period." : "No readings in this period."),
    controlsFollowing(series).map(control => element("small", {}, `${control.devices.map(nameOf).join(" or ")} – ${controlText(control)}`)),
    limits.length > 0 && element("small", {}, "Alarms – " + limits.join("; ")), foldedNotes(trace),
    texts.length > 0 && table(seriesTitle(series), ["Time", "Value"], texts,
      ({ t, value }) => [`${shortDate(t)}, ${exactTime(t)}`, String(value)], "", "texts" + index));
}

/**
 * The values at the cursor stand above the plot, where no finger covers them.
 * @param {Trace[]} traces
 * @param {TimeRange} range
 */
function interactivePlot(traces, range) {
  const drawn = traces.filter(trace => trace.kind !== "text"), cursor = cursorIn(range), shown = gesture.pinch ?? range;
  if (!drawn.length) return null;
  const width = Math.max(240, document.querySelector(".plot")?.clientWidth || part("main").clientWidth - 58), scale = timeScale(shown.since, shown.until, width);
  const time = cursor == null ? "" : timeAtCursor(drawn, cursor);
  const values = cursor == null ? [] : drawn.map(trace => valueAtCursor(trace, cursor));
  const hint = matchMedia("(pointer: coarse)").matches ? "Touch the chart for values. Pinch to zoom." : "Point at the chart for values. Drag to zoom.";
  return [
    element("div.readout", { "aria-hidden": "true" }, element("span.time", {}, time || hint), drawn.length === 1 ? element("strong", {}, values[0])
      : drawn.map((trace, index) =>
        element(`div.series-${traces.indexOf(trace)}`, {}, element("span", {}, seriesTitle(trace.series)), element("strong", {}, values[index])))),
    element("div.plot", {
      "tabindex": 0, "role": "slider", "aria-label": "Chart", "aria-description": "Arrow keys move through the values. Plus and minus zoom.",
      "aria-valuenow": cursor == null ? 100 : Math.round((cursor - range.since) / (range.until - range.since) * 100),
      "aria-valuetext": [time || rangeText(range), ...values.map((value, index) => `${seriesTitle(drawn[index].series)} ${value}`)].join(", "),
      ...chartHandlers(traces, range, scale, width),
    }, plot(traces, scale, width, cursor, gesture.selection)),
  ];
}

function chartView() {
  const series = chosenSeries(), range = chosenRange();
  if (!series.length) {
    return [heading("Charts", 1), element("div.finder", {}, filterField("Search values")), !parameter("filter") && chartGallery(), seriesChoices(parameter("filter"))];
  }
  const title = heading(series.length > 1 ? "Comparison" : seriesTitle(series[0]), 1);
  if (!range) return [title, rangeChips(null), element("p.error", {}, "This time range cannot be shown: its start must be before its end. Choose another one.")];
  // Only its latest value shows that a series has texts.
  const isReady = [latest, site, rules].every(resource => resource.value || resource.error);
  const loaded = isReady ? chartTraces.read(JSON.stringify([series, shadedRelays(series), Object.keys(NO_RANGE).map(parameter)])) : null;
  const traces = loaded ?? previousTraces.filter(trace => series.some(other => isSameSeries(other, trace.series)));
  previousTraces = traces;
  // The heading and the download have exactly the range of the totals.
  if (loaded?.length) Object.assign(range, { since: loaded[0].since, until: loaded[0].until });
  return [
    title, rangeChips(range),
    element("section.card.chart", { "aria-busy": String(!loaded) },
      element("div.toolbar", {}, iconButton("earlier", "Earlier", () => shift(range, -1)), element("strong", {}, rangeText(range)),
        iconButton("later", "Later", () => shift(range, 1), { "aria-disabled": String(reachesNow(range)) })),
      traces.length ? interactivePlot(traces, range) : element("p.placeholder", {}, chartTraces.error ? "" : "Loading…"),
      element("p.totals", {}, loaded?.[0] && [tariffsTotal(loaded), runsKey(loaded[0])]),
      element("small.zone", {}, `Times are in the zone ${TIME_ZONE}.`),
      element("div.actions", {}, iconButton("plus", "Zoom in", () => zoom(range, 0.5)), iconButton("minus", "Zoom out", () => zoom(range, 2)),
        series.length < MOST_SERIES && button("Compare…", chooseSeries), button("Download…", () => chooseDownload(series, range)))),
    element("div.legends", {}, traces.map((trace, index) => legendEntry(trace, index, !loaded))),
  ];
}
