// Draws traces with their axes. Each unit has a panel of its own, and all panels share the time axis.

/** @typedef {{since: number, until: number, left: number, right: number, x: (time: number) => number}} TimeScale In pixels of the image. */

const AXIS_WIDTH = 44, AXIS_HEIGHT = 26, CAPTION_HEIGHT = 24;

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
  const notation = Math.abs(value) >= 1e15 || value && Math.abs(value) < 1e-4 ? "scientific" : Math.abs(value) >= 1e5 ? "compact" : "standard";
  return notation === "standard" ? number(value) : value.toLocaleString(undefined, { notation, maximumSignificantDigits: 7 });
}

/**
 * Round local times, also on the days on which clocks change.
 * @param {TimeScale} scale
 */
function timeTicks({ since, until, left, right }) {
  const step = roundLength((until - since) / Math.max(2, (right - left) / (until - since > 4 * DAY ? 52 : 60))), times = [];
  if (step < HOUR) {
    for (let time = Math.ceil(since / step) * step; time <= until; time += step) times.push(time);
  } else {
    for (let hour = 0, time; (time = atHour(since, hour)) <= until; hour += step / HOUR) if (time >= since) times.push(time);
  }
  /** @param {number} time */
  const label = time => step >= 7 * DAY ? dayOfMonth(time) : time === atHour(time, 0) ? `${shortWeekday(time)} ${new Date(time).getDate()}`
    : step < MINUTE ? exactTime(time) : clockTime(time).replace(/:00(?=\s[AP]M)/i, "");
  return times.map(time => ({ time, label: label(time) }));
}

/**
 * Splits a line where nothing is known.
 * @param {Trace} trace
 */
function unbrokenRuns({ steps, step: length }) {
  /** @type {Step[][]} */
  const runs = [];
  steps.forEach((step, index) => {
    if (!index || step.t - steps[index - 1].t > length) runs.push([]);
    runs[runs.length - 1].push(step);
  });
  return runs;
}

/**
 * Until when the last state of a flag is known to hold.
 * @param {Trace} trace
 */
function heldUntil({ series }) {
  const reading = latestOf(series);
  return reading && isStale(reading) ? reading.t : now();
}

/** @param {Trace} trace @param {TimeScale} scale @param {(value: number) => number} y */
function traceShapes(trace, { x, since, until }, y) {
  const { steps } = trace;
  if (!steps.length) return [];
  if (trace.kind === "counter") {
    const bars = steps.map(({ t, end = t, mean }) => {
      const gap = Math.min(2, (x(end) - x(t)) / 8);
      return `M${x(t) + gap} ${y(0)}V${y(mean)}H${x(end) - gap}V${y(0)}z`;
    });
    return [element("path.bars", { d: bars.join("") })];
  }
  if (!trace.step) {
    const start = x(Math.max(since, steps[0].t)), end = x(Math.min(until, heldUntil(trace)));
    const line = `M${start} ${y(steps[0].mean)}${steps.slice(1).map(step => `H${x(step.t)}V${y(step.mean)}`).join("")}H${end}`;
    return [element("path.band", { d: `${line}V${y(0)}H${start}z` }), element("path.line", { d: line })];
  }
  /** @param {Step[]} run @param {"min" | "max" | "mean"} member */
  const points = (run, member) => run.map(step => `${x(step.t)} ${y(step[member])}`).join("L");
  const runs = unbrokenRuns(trace), isHeld = meaningOf(trace.series)?.kind === "held";
  /** @param {Step[]} run */
  const stairs = run => run.map(step => `${x(step.t)} ${y(step.mean)}H${x(Math.min(until, step.t + trace.step))}`).join("L");
  // A line of one point would not be seen.
  const marked = runs.filter(run => run.length === 1).flat();
  return [
    element("path.band", { d: runs.map(run => `M${points(run, "max")}L${points([...run].reverse(), "min")}z`).join("") }),
    element("path.line", { d: runs.map(run => "M" + (isHeld ? stairs(run) : points(run, "mean"))).join("") }),
    element("path.dots", { d: marked.map(step => `M${x(step.t)} ${y(step.mean)}h0`).join("") }),
  ];
}

/**
 * The step that the cursor points at, if one is near.
 * @param {Trace} trace
 * @param {number} time
 * @param {{since: number, until: number}} range
 */
function stepAt(trace, time, { since, until }) {
  const { steps } = trace;
  if (!trace.step) return time > heldUntil(trace) ? undefined : steps.filter(step => step.t <= time).pop();
  if (trace.kind === "counter") return steps.find(({ t, end = t }) => t <= time && time < end);
  const nearest = steps.reduce((best, step) => Math.abs(step.t - time) < Math.abs(best.t - time) ? step : best, steps[0]);
  return nearest && Math.abs(nearest.t - time) <= (until - since) / 50 ? nearest : undefined;
}

/** @param {Trace[]} members @param {Trace[]} all @param {TimeScale} scale @param {number} top @param {number} height @param {number | null} cursor */
function panel(members, all, scale, top, height, cursor) {
  const [first] = members, isFlag = first.kind === "flag", { left, right, x } = scale;
  const isCounted = first.kind === "counter";
  const values = members.flatMap(trace => trace.steps.flatMap(step => [step.min, step.max, ...isCounted ? [0] : []]));
  const low = Math.min(...values), high = Math.max(...values);
  // A distant limit would flatten the line. The legend names it all the same.
  const limits = [...new Map(members.flatMap(trace => limitsOf(trace.series)).map(limit => [limit.label, limit.value]))]
    .filter(([, value]) => !isFlag && !isCounted && value >= low - 1.5 * (high - low) && value <= high + 1.5 * (high - low));
  const levels = limits.map(([, value]) => value);
  const ticks = isFlag || !values.length ? [0, 1] : valueTicks(Math.min(low, ...levels), Math.max(high, ...levels), Math.max(3, height / 42));
  /** @param {number} value */
  const y = value => +(top + height - (value - ticks[0]) / (ticks[ticks.length - 1] - ticks[0]) * height).toFixed(1);
  const clip = { x: left, y: top - 6, width: right - left + 4, height: height + 12 };
  const caption = isFlag ? titleOf(first.series) : [...new Set(members.map(trace => labelOf(trace.series)))].join(", ") + (first.unit && ` (${first.unit})`);
  return element("g", {},
    element("text.caption", { x: 0, y: top - 12 }, caption),
    element("path.grid", { d: ticks.map(tick => `M${left} ${y(tick)}H${right}`).join("") + timeTicks(scale).map(({ time }) => `M${x(time)} ${top}v${height}`).join("") }),
    (isFlag || values.length > 0) && ticks.map(tick => {
      const text = isFlag ? valueText(first.series, tick > 0) : tickText(tick);
      return element("text.tick", { x: left - 6, y: y(tick) + 4, "text-anchor": "end", textLength: text.length > 6 && left - 6, lengthAdjust: "spacingAndGlyphs" }, text);
    }),
    element("svg", { ...clip, viewBox: Object.values(clip).join(" ") }, members.map(trace => {
      const step = cursor == null ? undefined : stepAt(trace, cursor, scale);
      return element(`g.series-${all.indexOf(trace)}`, {}, traceShapes(trace, scale, y),
        step && element("circle", { cx: x(trace.step ? (step.t + (step.end ?? step.t)) / 2 : Number(cursor)), cy: y(step.mean), r: 5 }));
    })),
    limits.map(([label, value]) => element("g.limit", {}, element("path", { d: `M${left} ${y(value)}H${right}` }), element("text", { x: left + 6, y: y(value) - 5 }, label))));
}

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
    return panel(members, traces, scale, top, height, cursor);
  });
  const [from, to] = selection?.map(scale.x).sort((one, other) => one - other) ?? [];
  return element("svg", { viewBox: `0 0 ${width} ${bottom + AXIS_HEIGHT}`, "aria-hidden": "true" }, shapes,
    timeTicks(scale).filter(({ time }) => scale.x(time) < width - 18)
      .map(({ time, label }) => element("text.tick", { x: scale.x(time), y: bottom + 19, "text-anchor": "middle" }, label)),
    cursor != null && element("path.cursor", { d: `M${scale.x(cursor)} ${CAPTION_HEIGHT}V${bottom}` }),
    selection && element("rect.selection", { x: from, y: CAPTION_HEIGHT, width: to - from, height: bottom - CAPTION_HEIGHT }));
}
