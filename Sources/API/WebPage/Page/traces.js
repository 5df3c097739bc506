// Loads what a chart shows of each series. The gateway computes the steps, totals and extremes, in the units that people read.

/** @typedef {{device: string, metric: string, gateway: string}} Series An empty gateway means all gateways. */
/**
 * @typedef {object} TraceDetails
 * @property {Series} series
 * @property {string} kind "number", "counter", "flag" or "text".
 * @property {Step[]} steps
 * @property {string[]} notes
 * @property {number} since
 * @property {number} until
 * @property {string | null} [every] The length of a counter's bars.
 * @property {boolean} [hasEdges] Each step is one reading of a flag, which holds until the next.
 * @property {Reading[]} [texts]
 * @property {Trace[]} [runs] The states of the relays that controls switch by this series.
 */
/** @typedef {Partial<Omit<API.ChartTrace, "kind">> & TraceDetails} Trace */

const MOST_TEXTS = 200, MOST_FLAGS = 3000, SERIES_PER_REQUEST = 64;

/**
 * The name of the site is no gateway that a query could name.
 * @param {Series} series
 */
const gatewayFilter = ({ gateway }) => gateway === site.value?.name && !livingGateways().includes(gateway) ? "" : gateway;

/** @param {Series} series */
function latestOf({ device, metric, gateway }) {
  const readings = [...latest.value?.values() ?? []].filter(reading => reading.device === device && reading.metric === metric);
  return readings.find(reading => reading.gateway === gateway) ?? readings.sort((one, other) => other.t - one.t)[0];
}

/**
 * The newest readings of a range, oldest first.
 * @param {Series} series
 * @param {number} since
 * @param {number} until
 * @param {number} limit
 */
async function loadReadings(series, since, until, limit) {
  const { rows, notes } = await getLines("v1/query", { glob: globOf(`${series.device}/${series.metric}`), gateway: gatewayFilter(series), since, until, limit });
  /** @type {Reading[]} */
  const readings = rows.filter(row => row.device === series.device && row.metric === series.metric);
  return { readings, notes, isCut: rows.length >= limit };
}

/** @param {Series} series */
const isText = series => typeof latestOf(series)?.value === "string";

/** @param {Series[]} list @param {Span & {period?: Period}} range @param {Members} more */
const chartPath = (list, { since, until, period }, more = {}) => "v1/chart?" + query({
  device: list.map(series => series.device), metric: list.map(series => series.metric), gateway: list.map(series => series.gateway || "*"),
  ...period ? { period, t: since } : { since, until }, time_zone: TIME_ZONE, ...more,
});

/** @param {string} path @returns {Promise<API.Chart>} */
const loadChart = path => getJSON(path, patiently());

/**
 * The totals and extremes of some readings' series, from one request. Null while they are loading.
 * @param {Resource<API.Chart>} resource
 * @param {Reading[]} readings Those that do not fit into the request get no answer.
 * @param {Span} range
 * @returns {Map<Reading, API.ChartTrace> | null}
 */
function readTotals(resource, readings, range) {
  if (!readings.length) return new Map();
  const chart = resource.read(chartPath(readings.slice(0, SERIES_PER_REQUEST).map(seriesOf), range, { every: "total" }));
  return chart || resource.error ? new Map(chart?.traces.map((trace, index) => [readings[index], trace])) : null;
}

/**
 * The tariffs that add up to the meter of a reading, or else only that reading.
 * @param {Reading} reading
 */
function tariffsOf(reading) {
  const label = meaningOf(reading)?.total_label;
  const device = label ? allDevices().find(device => device.readings.includes(reading)) : undefined;
  return device?.readings.filter(other => meaningOf(other)?.total_label === label) ?? [reading];
}

/**
 * The use of a meter in all its tariffs. It is unknown if that of one is, except for a tariff without a reading since the range began:
 * a meter that sends only changes is silent about the tariff that does not apply.
 * @param {Reading[]} tariffs
 * @param {({total?: number | null, after_gap?: boolean} | undefined)[]} parts The trace of each tariff.
 * @param {number} since
 */
function sumOfTariffs(tariffs, parts, since) {
  const counting = parts.filter((part, index) => part?.total != null || tariffs[index].t >= since);
  const isKnown = counting.length > 0 && counting.every(part => part?.total != null);
  return { total: isKnown ? counting.reduce((sum, part) => sum + Number(part?.total), 0) : null, after_gap: parts.some(part => part?.after_gap) };
}

/**
 * As `readTotals`, but each reading gets the sum of its meter's tariffs.
 * @param {Resource<API.Chart>} resource
 * @param {Reading[]} readings
 * @param {Span} range
 * @returns {Map<Reading, API.ChartTrace> | null}
 */
function readMeterTotals(resource, readings, range) {
  const totals = readTotals(resource, [...new Set(readings.flatMap(tariffsOf))], range);
  return totals && new Map([...totals].map(([reading, trace]) => {
    const tariffs = tariffsOf(reading);
    return [reading, tariffs.length > 1 ? { ...trace, ...sumOfTariffs(tariffs, tariffs.map(tariff => totals.get(tariff)), range.since) } : trace];
  }));
}

/**
 * The chart of a reading, together with the other tariffs of its meter.
 * @param {Reading} reading
 * @param {Members} range
 */
function meterLink(reading, range) {
  const others = tariffsOf(reading).filter(other => other !== reading).map(seriesOf).map(({ device, metric, gateway }) => [device, metric, gateway]);
  return chartLink(reading, others.length ? { ...range, with: JSON.stringify(others) } : range);
}

/**
 * `false` for the further tariffs of a meter among these readings, for which the first one stands.
 * @param {Reading} reading
 * @param {number} index
 * @param {Reading[]} all
 */
const isFirstTariff = (reading, index, all) => !all.slice(0, index).some(earlier => tariffsOf(earlier).includes(reading));

/**
 * Marks a bar or a total that includes the use of an earlier time without readings.
 * @param {{after_gap?: boolean} | undefined} use
 */
const gapRemark = use => use?.after_gap ? ", including an earlier gap" : "";

/**
 * Replaces the steps of a flag with its exact changes, if the gateway still has them all.
 * @param {Trace} trace
 * @returns {Promise<Trace>}
 */
async function withEdges(trace) {
  const { series, since, until } = trace, { readings, isCut } = await loadReadings(series, since, until, MOST_FLAGS);
  if (isCut) return trace;
  if (since > 0) readings.unshift(...(await loadReadings(series, 0, since, 1)).readings);
  // The start of the range may be left only in the hourly statistics.
  if (!readings.length || trace.steps[0]?.end_t <= readings[0].t) return trace;
  const last = latestOf(series), heldUntil = Math.min(until, last && isStale(last) ? last.t : now());
  return { ...trace, hasEdges: true, steps: readings.map(({ t, value }, index) => ({ t, end_t: readings[index + 1]?.t ?? heldUntil, value: +value })) };
}

/** @param {Series} series @param {TimeRange} range @returns {Promise<Trace>} */
async function loadTrace(series, range) {
  if (isText(series)) {
    const { readings, notes, isCut } = await loadReadings(series, range.since, range.until, MOST_TEXTS);
    if (isCut) notes.push(`only the newest ${MOST_TEXTS} strings are shown`);
    return { ...range, series, kind: "text", steps: [], texts: readings.reverse(), notes };
  }
  const { traces, ...chart } = await loadChart(chartPath([series], range)), trace = { ...chart, ...traces[0], series };
  return trace.kind === "flag" ? withEdges(trace) : trace;
}

/** @param {AlarmRule} alarm @param {{device: string, metric: string}} series */
const watches = (alarm, series) => globMatches(alarm.series, series) && !alarm.except.some(pattern => globMatches(pattern, series));

/**
 * The seconds that a flag has spent in its notable state. The gateway totals only the time in which it was true.
 * @param {Trace} trace
 */
function notableTime({ series, steps, total, since, until }) {
  if (notableState(series)) return total ?? 0;
  return steps.reduce((sum, { t, end_t, value }) => sum + (1 - value) * Math.max(0, Math.min(end_t, until, now()) - Math.max(t, since)), 0) / SECOND;
}

/** @param {Series} series */
const controlsFollowing = series => rules.read()?.controls.filter(control => findReading(control.series ?? "") === latestOf(series) && control.series) ?? [];

/**
 * The series with the states of the relays that a series switches.
 * @param {Series} series
 * @returns {Series[]}
 */
const relaySeriesOf = series => [...new Set(controlsFollowing(series).flatMap(control => control.devices))]
  .map(device => ({ device, metric: "switched", gateway: "" }));

/** @typedef {{label: string, side: string, value: number, relay?: string}} ChartLimit Only the limit of a control has a relay. */

/**
 * The limits of the controls and alarms on a number, in the unit of its chart. Those for a change, a sum or a time are not on its scale.
 * @param {Series} series
 * @returns {ChartLimit[]}
 */
function limitsOf(series) {
  const factor = meaningOf(series)?.display_factor ?? 1;
  /** @param {string} words @param {string} side @param {number | null} limit @param {string} [relay] */
  const line = (words, side, limit, relay) => limit == null ? [] : [{ label: `${words} ${number(limit * factor)}`, side, value: limit * factor, relay }];
  return [
    ...controlsFollowing(series).flatMap(({ limits, devices: [relay] }) => limits.flatMap(limit => line(LIMIT_WORDS[limit.name] ?? "", limit.name, limitValue(limit), relay))),
    ...alarmsOn(series).flatMap(({ name, below, above }) => Object.entries({ below, above }).flatMap(([side, limit]) => line(`${plainRule(name)}: ${side}`, side, limit))),
  ];
}

/** @param {Series} series */
const alarmsOn = series => rules.read()?.alarms.filter(rule => [null, "mean", "min", "max", "average"].includes(rule.aggregate) && watches(rule, series)) ?? [];

/**
 * The word of the state of a flag that raises an alarm, also if that is written with a limit. Empty if the alarm does not name a state.
 * @param {AlarmRule} alarm
 * @param {{device: string, metric: string}} series
 */
function alarmingState({ is, below, above }, series) {
  const state = stateBeyond("below", below) ?? stateBeyond("above", above);
  return is ?? (state == null ? "" : valueText(series, state).toLowerCase());
}
