// Loads what a chart shows of each series: its line, and its lowest and highest value with their times.

/** @typedef {{device: string, metric: string, gateway: string}} Series An empty gateway means all gateways. */
/** @typedef {{value: number, t: number}} Extreme */
/**
 * @typedef {object} Trace
 * @property {Series} series
 * @property {"number" | "flag" | "text"} kind
 * @property {string} unit
 * @property {Step[]} steps
 * @property {number} step The length of a step. It is 0 if each step is one reading of a flag, which holds until the next.
 * @property {Reading[]} texts
 * @property {Extreme} [lowest]
 * @property {Extreme} [highest]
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

/** @param {Series} series @param {number} since @param {number} until @param {number} points @returns {Promise<{rows: Step[], notes: string[]}>} */
const loadSteps = (series, since, until, points) =>
  getLines("v1/series", { device: series.device, metric: series.metric, gateway: gatewayFilter(series), since, until, points });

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
async function loadTrace(series, { since, until, step, isLive }) {
  const newest = latestOf(series), type = typeof newest?.value;
  /** @type {Trace} */
  const trace = { series, kind: type === "string" ? "text" : type === "boolean" ? "flag" : "number", unit: newest?.unit ?? "", steps: [], step: 0, texts: [], notes: [] };
  if (trace.kind === "text") {
    const { readings, notes, isCut } = await loadReadings(series, since, until, MOST_TEXTS);
    return { ...trace, texts: readings.reverse(), notes: isCut ? [...notes, `only the newest ${MOST_TEXTS} texts are shown`] : notes };
  }
  if (trace.kind === "flag") {
    const { readings, notes, isCut } = await loadReadings(series, since, until, MOST_FLAGS);
    if (!isCut) {
      const before = since > 0 ? (await loadReadings(series, 0, since, 1)).readings : [];
      return { ...trace, notes, steps: [...before, ...readings].map(({ t, value }) => ({ t, min: +value, max: +value, mean: +value, count: 1 })) };
    }
  }
  const points = Math.ceil((until - since) / step), end = isLive ? since + points * step : until;
  const { rows, notes } = await loadSteps(series, since, end, points);
  Object.assign(trace, { steps: rows, step: Math.ceil((end - since) / points), notes });
  if (rows.length && trace.kind === "number") [trace.lowest, trace.highest] = await Promise.all([locateExtreme(trace, "min"), locateExtreme(trace, "max")]);
  return trace;
}

/**
 * The limits of the alarms that watch a series. Those for a change are not on its scale.
 * @param {Series} series
 */
function limitsOf(series) {
  const watching = rules.read()?.alarms.filter(rule => rule.aggregate !== "change" && globMatches(rule.series, series)
    && !rule.except.some(pattern => globMatches(pattern, series))) ?? [];
  return watching.flatMap(({ name, below, above }) => [{ name, side: "below", value: below }, { name, side: "above", value: above }])
    .flatMap(({ name, side, value }) => value == null ? [] : [{ label: `${plainRule(name)}: ${side} ${number(value)}`, value }]);
}
