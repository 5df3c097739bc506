// Draws traces with their axes. Each unit has a panel of its own, and all panels share the time axis.

/** @typedef {{since: number, until: number, left: number, right: number, x: (time: number) => number}} TimeScale In pixels of the image. */

const AXIS_WIDTH = 44, AXIS_HEIGHT = 26, CAPTION_HEIGHT = 24;
const TICK_LENGTHS = [
  ...[5, 15, 30].map(count => count * SECOND), ...[1, 2, 5, 15, 30].map(count => count * MINUTE), ...[1, 2, 3, 6, 12].map(count => count * HOUR),
];

/** @param {number} since @param {number} until @param {number} width @returns {TimeScale} */
function timeScale(since, until, width) {
  const left = AXIS_WIDTH, right = width - 6;
  return { since, until, left, right, x: time => +(left + (time - since) / (until - since) * (right - left)).toFixed(1) };
}

/**
 * Round values that enclose the range.
 * @param {number} low
 * @param {number} high
 * @param {number} count
 */
function valueTicks(low, high, count) {
  const margin = high - low > Math.abs(high) * 1e-9 ? 0 : Math.abs(high) / 20 || 1;
  const least = (high / count - low / count) + 2 * margin / count, power = 10 ** Math.floor(Math.log10(least));
  const step = power * ([1, 2, 5].find(factor => factor * power >= least) ?? 10);
  const first = Math.floor((low - margin) / step), last = Math.ceil((high + margin) / step);
  return Array.from({ length: Math.min(last - first + 1, 20) }, (_, index) => +((first + index) * step).toPrecision(12));
}

/**
 * Short enough for the axis, and exact enough to differ from its neighbours.
 * @param {number} value
 */
function tickText(value) {
  const size = Math.abs(value), isExtreme = size >= 1e15 || size > 0 && size < 1e-4;
  if (!isExtreme && size < 1e5) return number(value);
  return value.toLocaleString(undefined, { notation: isExtreme ? "scientific" : "compact", maximumSignificantDigits: 7 });
}

/** @typedef {{time: number, label: string, centre: number}} Tick Its line is at `time`, and its label at `centre`. */

/**
 * The label of a day, a month or a year stands below its middle, as its bar does.
 * @param {TimeScale} scale
 * @param {Period} period
 * @param {(time: number) => string} format
 * @param {number} labelWidth In pixels.
 * @returns {Tick[]}
 */
function calendarTicks({ since, until, x }, period, format, labelWidth) {
  const stride = Math.ceil(labelWidth / (x(startOf(period, since, 1)) - x(startOf(period, since)))), ticks = [];
  for (let time = startOf(period, since - 1, 1); time < until; time = startOf(period, time, stride)) {
    ticks.push({ time, label: format(time), centre: (time + startOf(period, time, 1)) / 2 });
  }
  return ticks;
}

/**
 * Round local times, also on the days on which clocks change.
 * @param {TimeScale} scale
 * @returns {Tick[]}
 */
function timeTicks(scale) {
  const { since, until, left, right } = scale, span = until - since;
  if (span > 800 * DAY) return calendarTicks(scale, "year", yearOf, 40);
  if (span > 100 * DAY) return calendarTicks(scale, "month", shortMonth, 36);
  if (span > 8 * DAY) return calendarTicks(scale, "day", dayOfMonth, 56);
  const step = TICK_LENGTHS.find(length => length >= span / (right - left) * 56), times = [];
  if (!step || span > 3 * DAY) return calendarTicks(scale, "day", shortWeekday, 30);
  if (step < HOUR) {
    for (let time = Math.ceil(since / step) * step; time <= until; time += step) times.push(time);
  } else {
    for (let hour = 0, time; (time = atHour(since, hour)) <= until; hour += step / HOUR) if (time >= since) times.push(time);
  }
  const format = step < MINUTE ? exactTime : clockTime;
  return times.map(time => ({ time, centre: time, label: time === atHour(time, 0) ? shortWeekday(time) : format(time).replace(/:00(?=\s[AP]M)/i, "") }));
}

/**
 * Splits a line where nothing is known.
 * @param {Step[]} steps
 */
function unbrokenRuns(steps) {
  /** @type {Step[][]} */
  const runs = [];
  steps.forEach((step, index) => {
    if (!index || step.t > steps[index - 1].end_t) runs.push([]);
    runs[runs.length - 1].push(step);
  });
  return runs;
}

/** @param {Trace} trace @param {TimeScale} scale @param {(value: number) => number} y */
function traceShapes({ series, kind, steps, hasEdges, runs: relayRuns }, { x, since }, y) {
  /** @param {Step} step */
  const bar = ({ t, end_t, value }) => {
    const margin = Math.min(2, (x(end_t) - x(t)) / 8);
    return `M${x(t) + margin} ${y(0)}V${y(value)}H${x(end_t) - margin}V${y(0)}z`;
  };
  /** @param {string} classes @param {string[]} parts */
  const path = (classes, parts) => element("path." + classes, { d: parts.join("") });
  if (kind === "counter") return [path("bars", steps.filter(step => !step.after_gap).map(bar)), path("bars.after-gap", steps.filter(step => step.after_gap).map(bar))];
  /** @param {Step[]} run @param {"lowest" | "highest" | "value"} member */
  const points = (run, member) => run.map(step => `${x(step.t)} ${y(step[member] ?? step.value)}`).join("L");
  /** @param {Step[]} run */
  const stairs = run => run.map(step => `${x(Math.max(since, step.t))} ${y(step.value)}H${x(step.end_t)}`).join("L");
  const runs = unbrokenRuns(steps), isHeld = hasEdges || meaningOf(series)?.kind === "held";
  return [
    // The area of a flag would hide the runs of its relay.
    !(hasEdges && relayRuns?.length) && path("band", runs.map(run => hasEdges ? `M${stairs(run)}V${y(+!notableState(series))}H${x(Math.max(since, run[0].t))}z`
      : `M${points(run, "highest")}L${points([...run].reverse(), "lowest")}z`)),
    path("line", runs.map(run => "M" + (isHeld ? stairs(run) : points(run, "value")))),
    // A line of one point would not be seen.
    path("dots", runs.filter(run => run.length === 1).map(run => `M${points(run, "value")}h0`)),
  ];
}

/**
 * The time at which the cursor marks a step: the middle of a bar, or the point of a line.
 * @param {Trace} trace
 * @param {Step} step
 */
const placeOf = (trace, { t, end_t }) => trace.every ? Math.floor((t + end_t) / 2) : t;

/**
 * The step that the cursor points at. The point of a line also counts if it is near.
 * @param {Trace} trace
 * @param {number} time
 */
function stepAt({ kind, steps, since, until }, time) {
  return steps.find(({ t, end_t }) => t <= time && time < end_t) ?? steps.find(({ t }) => kind === "number" && Math.abs(t - time) <= (until - since) / 50);
}

/**
 * The class with the colour of a relay's runs and limits. The line of the chart has the first colour.
 * @param {Trace} trace
 * @param {string} relay
 */
const runColour = ({ series }, relay) => "series-" + [2, 1, 3, 4, 5][Math.max(0, relaySeriesOf(series).findIndex(({ device }) => device === relay)) % 5];

/**
 * Shades the times in which a relay was on. A step in which it switched is shaded by its share, next to the run that it belongs to.
 * @param {Trace} trace
 * @param {TimeScale} scale
 * @param {number} top
 * @param {number} height
 */
const runShapes = (trace, { x }, top, height) => trace.runs?.map(({ series, steps }) => element("path.runs." + runColour(trace, series.device), {
  d: steps.map(({ t, end_t, value }, index) => {
    const length = (end_t - t) * value, start = steps[index + 1]?.value > value ? end_t - length : t;
    // A run of a few seconds must be seen too.
    return value ? `M${x(start)} ${top}H${Math.max(x(start + length), x(start) + 0.7)}v${height}H${x(start)}z` : "";
  }).join(""),
}));

/**
 * Each label stands on the side that its limit names, and is left out where it would cover another.
 * @param {ChartLimit[]} limits
 * @param {Trace} trace
 * @param {TimeScale} scale
 * @param {(value: number) => number} y
 * @param {number} top
 * @param {number} bottom
 */
function limitShapes(limits, trace, { left, right }, y, top, bottom) {
  /** @type {number[]} */
  const taken = [];
  return limits.map(({ label, side, value, relay }) => {
    const places = side.endsWith("below") ? [y(value) + 14, y(value) - 5] : [y(value) - 5, y(value) + 14];
    const baseline = places.find(place => place > top && place < bottom + 4 && taken.every(other => Math.abs(other - place) > 12));
    if (baseline) taken.push(baseline);
    return element("g.limit." + (relay ? runColour(trace, relay) : "bad"), {}, element("path", { d: `M${left} ${y(value)}H${right}` }),
      baseline && element("text", { x: left + 6, y: baseline }, label));
  });
}

/** @param {Trace[]} members @param {Trace[]} all @param {TimeScale} scale @param {number} top @param {number} height @param {number | null} cursor */
function panel(members, all, scale, top, height, cursor) {
  const [first] = members, isFlag = first.kind === "flag", { left, right, x } = scale;
  const isCounted = first.kind === "counter";
  const values = members.flatMap(trace => trace.steps.flatMap(step => isCounted ? [0, step.value] : [step.lowest ?? step.value, step.highest ?? step.value]));
  const low = Math.min(...values), high = Math.max(...values), reach = (height < 160 ? 0.6 : 1.5) * (high - low);
  // The distant limit of an alarm would flatten the line. The legend names it all the same.
  const limits = isFlag || isCounted || !values.length ? [] : [...new Map(members.flatMap(trace => limitsOf(trace.series)).map(limit => [limit.label, limit])).values()]
    .filter(({ value, relay }) => relay || value >= low - reach && value <= high + reach);
  const levels = [low, high, ...limits.map(({ value }) => value)];
  // The notable state of a flag is at the top.
  const ticks = isFlag && !notableState(first.series) ? [1, 0]
    : isFlag || !values.length ? [0, 1] : valueTicks(Math.min(...levels), Math.max(...levels), Math.max(4, height / 42));
  /** @param {number} value */
  const y = value => +(top + height - (value - ticks[0]) / (ticks[ticks.length - 1] - ticks[0]) * height).toFixed(1);
  const clip = { x: left, y: top - 6, width: right - left + 4, height: height + 12 };
  return element("g", {},
    element("path.grid", { d: ticks.map(tick => `M${left} ${y(tick)}H${right}`).join("") + timeTicks(scale).map(({ time }) => `M${x(time)} ${top}v${height}`).join("") }),
    (isFlag || values.length > 0) && ticks.map(tick => {
      const text = isFlag ? valueText(first.series, tick > 0) : tickText(tick);
      return element("text.tick", { x: left - 6, y: y(tick) + 4, "text-anchor": "end", textLength: text.length > 6 && left - 6, lengthAdjust: "spacingAndGlyphs" }, text);
    }),
    element("svg", { ...clip, viewBox: Object.values(clip).join(" ") }, runShapes(first, scale, top, height), members.map(trace => {
      const step = cursor == null ? undefined : stepAt(trace, cursor);
      return element(`g.series-${all.indexOf(trace)}`, {}, traceShapes(trace, scale, y),
        step && element("circle", { cx: x(trace.hasEdges ? Number(cursor) : placeOf(trace, step)), cy: y(step.value), r: 5 }));
    })),
    limitShapes(limits, first, scale, y, top, top + height));
}

/** @param {Trace[]} members Of one panel. */
function captionOf(members) {
  const [{ kind, series, unit }] = members;
  return kind === "flag" ? titleOf(series) : [...new Set(members.map(trace => labelOf(trace.series)))].join(", ") + (unit ? ` (${unit})` : "");
}

/** @param {TimeScale} scale @param {number} bottom Of the last panel. */
const timeAxis = (scale, bottom) => timeTicks(scale).filter(({ centre }) => scale.x(centre) < scale.right - 12)
  .map(({ centre, label }) => element("text.tick", { x: scale.x(centre), y: bottom + 19, "text-anchor": "middle" }, label));

/** @param {Trace[]} traces @param {TimeScale} scale @param {number} width @param {number | null} cursor @param {number[] | null} selection */
function plot(traces, scale, width, cursor, selection) {
  /** @type {Map<string, Trace[]>} */
  const panels = new Map();
  // Values without a unit need not have anything in common, and bars would hide each other.
  traces.forEach((trace, index) => trace.kind !== "text" && appendTo(panels, trace.kind !== "number" ? `\n${index}` : trace.unit || `\t${trace.series.metric}`, trace));
  const tall = [...panels.values()].filter(([first]) => first.kind !== "flag").length;
  const fullHeight = Math.max(110, (width > 600 ? 320 : 210) / Math.max(1, tall * 0.9));
  let bottom = 0;
  const shapes = [...panels.values()].map(members => {
    const top = bottom + CAPTION_HEIGHT + (bottom && 12), height = members[0].kind === "flag" ? 36 : fullHeight;
    bottom = top + height;
    return [element("text.caption", { x: 0, y: top - 12 }, captionOf(members)), panel(members, traces, scale, top, height, cursor)];
  });
  const [from, to] = selection?.map(scale.x).sort((one, other) => one - other) ?? [];
  return element("svg", { viewBox: `0 0 ${width} ${bottom + AXIS_HEIGHT}`, "aria-hidden": "true" }, shapes, timeAxis(scale, bottom),
    cursor != null && element("path.cursor", { d: `M${scale.x(cursor)} ${CAPTION_HEIGHT}V${bottom}` }),
    selection && element("rect.selection", { x: from, y: CAPTION_HEIGHT, width: to - from, height: bottom - CAPTION_HEIGHT }));
}
