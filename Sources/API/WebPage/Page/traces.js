// Loads what a chart shows of each series: its line, and its lowest and highest value with their times.

/** @typedef {{device: string, metric: string, gateway: string}} Series An empty gateway means all gateways. */
/** @typedef {{value: number, t: number}} Extreme */
/**
 * @typedef {object} Step
 * @property {number} t
 * @property {number} [end] Only the bars of a counter have one.
 * @property {number} min
 * @property {number} max
 * @property {number} mean
 * @property {boolean} [isHeld] It has no reading, and shows the value of an earlier one.
 * @property {number} [reading] The value of its only reading.
 */
/**
 * @typedef {object} Trace
 * @property {Series} series
 * @property {"number" | "counter" | "flag" | "text"} kind
 * @property {string} unit
 * @property {Step[]} steps
 * @property {number} step The length of a step. It is 0 if each step is one reading of a flag, which holds until the next.
 * @property {Reading[]} texts
 * @property {Extreme} [lowest]
 * @property {Extreme} [highest]
 * @property {number} [total] What a counter has counted, or for how many seconds a flag was set.
 * @property {string[]} notes
 */

const MOST_TEXTS = 200, MOST_FLAGS = 3000;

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

/**
 * The catalogue knows the unit to which the gateway converts.
 * @param {Series} series
 */
const unitOf = series => meaningOf(series)?.unit ?? latestOf(series)?.unit ?? "";

/**
 * Values in a unit that cannot be converted are left out. The gateway's notes say so.
 * @param {Series} series
 * @param {string} path
 * @param {Members} members
 * @returns {Promise<{rows: WindowRow[], notes: string[]}>}
 */
async function loadWindows(series, path, members) {
  const { rows, notes } = await getLines(path, { gateway: gatewayFilter(series), ...members });
  /** @type {WindowRow[]} */
  const own = rows.filter(row => (row.device ?? series.device) === series.device && (row.metric ?? series.metric) === series.metric);
  const unit = unitOf(series), fitting = own.filter(row => (row.unit ?? "") === unit);
  return { rows: latestOf(series) ? fitting : own, notes };
}

/**
 * A step has the values that hold in it, so a missing step is a time of which nothing is known.
 * @param {Series} series
 * @param {number} since
 * @param {number} until
 * @param {number} points
 * @returns {Promise<{rows: Step[], notes: string[]}>}
 */
async function loadSteps(series, since, until, points) {
  const { device, metric } = series, isAngle = meaningOf(series)?.kind === "angle";
  const { rows, notes } = await loadWindows(series, "v1/series", { device, metric, since, until, points, aggregate: "average,lowest,highest,count,max" });
  const steps = rows.flatMap(({ t, average, lowest, highest, count, max }) => {
    if (lowest == null || highest == null) return [];
    const mean = average ?? highest, band = isAngle && average != null ? { min: mean, max: mean } : { min: lowest, max: highest };
    return [{ t, ...band, mean, isHeld: !count, reading: count === 1 ? max ?? undefined : undefined }];
  });
  return { rows: steps, notes };
}

/**
 * The length of a counter's bars, and the start of the bar that contains the start of the range.
 * @param {TimeRange} range
 */
function barsFor({ since, until }) {
  const span = until - since, date = new Date(since);
  if (span <= 6 * HOUR) return { every: "5min", name: "5 minutes", since: since - since % (5 * MINUTE) };
  if (span <= 3 * DAY) return { every: "1h", name: "hour", since: since - since % HOUR };
  if (span <= 100 * DAY) return { every: "1d", name: "day", since: atHour(since, 0) };
  if (span <= 1500 * DAY) return { every: "1month", name: "month", since: +new Date(date.getFullYear(), date.getMonth()) };
  return { every: "1year", name: "year", since: +new Date(date.getFullYear(), 0) };
}

/** @param {Series} series @param {{every: string, since: number}} bars @param {number} until */
const loadIncreases = (series, { every, since }, until) => loadWindows(series, "v1/query", {
  every, since, until, glob: globOf(`${series.device}/${series.metric}`), aggregate: "increase", time_zone: Intl.DateTimeFormat().resolvedOptions().timeZone,
});

/** @param {Series} series */
const isCounter = series => meaningOf(series)?.kind.endsWith("counter") ?? false;

/** @param {Trace} trace @param {TimeRange} range @returns {Promise<Trace>} */
async function loadCounter(trace, range) {
  const { rows, notes } = await loadIncreases(trace.series, barsFor(range), range.until);
  const steps = rows.flatMap(({ t, end_t: end, increase }) => increase == null ? [] : [{ t, end, min: increase, max: increase, mean: increase }]);
  const total = steps.length ? +steps.reduce((sum, step) => sum + step.mean, 0).toPrecision(12) : undefined;
  return { ...trace, kind: "counter", steps, step: range.step, total, notes };
}

/** @param {Step[]} steps @param {"min" | "max"} side */
const extremeStep = (steps, side) => steps.reduce((best, step) => (side === "min" ? step.min < best.min : step.max > best.max) ? step : best);

/**
 * A step may be hours long, so the one with the extreme is loaded again in finer steps.
 * @param {Trace} trace
 * @param {"min" | "max"} side
 */
async function locateExtreme({ series, steps, step }, side) {
  const coarse = extremeStep(steps, side), value = coarse[side];
  const fine = step > MINUTE ? (await loadSteps(series, coarse.t, coarse.t + step, Math.min(2000, Math.ceil(step / MINUTE)))).rows : [];
  return { value, t: (fine.find(step => step[side] === value) ?? coarse).t };
}

/** @param {Series} series @param {TimeRange} range @returns {Promise<Trace>} */
async function loadTrace(series, range) {
  const { since, until, step, isLive } = range, type = typeof latestOf(series)?.value;
  /** @type {Trace} */
  const trace = { series, kind: type === "string" ? "text" : type === "boolean" ? "flag" : "number", unit: unitOf(series), steps: [], step: 0, texts: [], notes: [] };
  if (trace.kind === "text") {
    const { readings, notes, isCut } = await loadReadings(series, since, until, MOST_TEXTS);
    return { ...trace, texts: readings.reverse(), notes: isCut ? [...notes, `only the newest ${MOST_TEXTS} texts are shown`] : notes };
  }
  if (trace.kind === "number" && isCounter(series)) return loadCounter(trace, range);
  if (trace.kind === "flag") {
    const { device, metric } = series;
    trace.total = (await loadWindows(series, "v1/series", { device, metric, since, until, points: 1, aggregate: "time_on" })).rows[0]?.time_on ?? undefined;
    const { readings, notes, isCut } = await loadReadings(series, since, until, MOST_FLAGS);
    const before = since > 0 && !isCut ? (await loadReadings(series, 0, since, 1)).readings : [];
    // Without an earlier reading, the start of the range may be left only in the hourly statistics.
    const start = Math.min(until, readings[0]?.t ?? until);
    const hasOlder = !isCut && !before.length && since < start && (await loadSteps(series, since, start, 1)).rows.length > 0;
    if (!isCut && !hasOlder) {
      return { ...trace, notes, steps: [...before, ...readings].map(({ t, value }) => ({ t, min: +value, max: +value, mean: +value })) };
    }
  }
  const points = Math.ceil((until - since) / step), end = isLive ? since + points * step : until;
  const { rows, notes } = await loadSteps(series, since, end, points);
  Object.assign(trace, { steps: rows, step: Math.ceil((end - since) / points), notes });
  if (rows.length && trace.kind === "number" && meaningOf(series)?.kind !== "angle") [trace.lowest, trace.highest] = await Promise.all([locateExtreme(trace, "min"), locateExtreme(trace, "max")]);
  return trace;
}

/**
 * The limits of the alarms that watch a series. Those for a change, a sum or a time are not on its scale.
 * @param {Series} series
 */
function limitsOf(series) {
  const watching = rules.read()?.alarms.filter(rule => [null, "mean", "min", "max", "average"].includes(rule.aggregate) && globMatches(rule.series, series)
    && !rule.except.some(pattern => globMatches(pattern, series))) ?? [];
  return watching.flatMap(({ name, below, above }) => [{ name, side: "below", value: below }, { name, side: "above", value: above }])
    .flatMap(({ name, side, value }) => value == null ? [] : [{ label: `${plainRule(name)}: ${side} ${number(value)}`, value }]);
}
