// A control on the card of its relay: its rule in a sentence, and the form for its setpoints.

/** @type {Record<string, string | undefined>} */
const LIMIT_WORDS = { on_below: "On below", off_above: "Off above", on_above: "On above", off_below: "Off below", above: "Above", below: "Below" };

/** @param {string} device */
const controlsOf = device => rules.read()?.controls.filter(control => control.devices.includes(device)) ?? [];

/**
 * Null if the bucket has no number for it.
 * @param {Limit} limit
 */
function limitValue({ value, bucket, key }) {
  if (!bucket) return value;
  const buckets = new Set(rules.value?.controls.flatMap(control => control.limits.map(limit => limit.bucket)));
  const entries = setpoints.read([...buckets].join("\n"));
  if (!entries) return value;
  const text = String(entries.find(entry => entry.bucket === bucket && entry.key === key)?.value ?? "").trim()
    // As the control reads it: a decimal comma counts, unless it may mark thousands.
    .replace(/,(?!\d{3}$)/, ".");
  return text && Number.isFinite(+text) ? +text : null;
}

/** @param {number | null} value */
const setpointText = value => value == null ? "" : String(value).replace(".", number(1.5)[1]);

/**
 * Accepts a decimal point and a decimal comma, but not 1,000 or 1.000, which may mean a thousand.
 * @param {string} name Of a limit.
 * @param {number | null} old
 * @param {string} typed
 */
function typedLimit(name, old, typed) {
  const text = typed.trim();
  if (old != null && text === setpointText(old)) return old;
  if (/^[+-]?\d+([.,]\d+)?$/.test(text) && !/^[+-]?[1-9]\d{0,2}[.,]\d{3}$/.test(text)) return +text.replace(",", ".");
  throw new Error(`nothing was saved: write “${LIMIT_WORDS[name]}” as a plain number, such as ${setpointText(18.5)} or 1000`);
}

/** The change that the user was last asked about. */
let questionedChange = "";

/**
 * Throws the doubt, unless the same change was questioned just before.
 * @param {unknown} change
 * @param {string | false | undefined} doubt
 */
function question(change, doubt) {
  if (!doubt || questionedChange === JSON.stringify(change)) return;
  questionedChange = JSON.stringify(change);
  throw new Error(`not saved yet: ${doubt}. Save again to confirm`);
}

/**
 * Throws if two limits cross. Returns a doubt if one is far from its old value.
 * @param {{name: string, old: number | null, value: number | null}[]} limits
 */
function checkLimits(limits) {
  const low = limits.find(limit => limit.name.endsWith("below")), high = limits.find(limit => limit.name.endsWith("above"));
  if (low && high && Number(low.value) >= Number(high.value)) {
    throw new Error(`nothing was saved: “${LIMIT_WORDS[low.name]}” must be lower than “${LIMIT_WORDS[high.name]}”`);
  }
  const jump = limits.find(({ old, value }) => old != null && Math.abs(Number(value)) > 5 * Math.max(2, Math.abs(old)));
  return jump && `${number(jump.value)} is far from ${number(jump.old)}`;
}

/**
 * The word of the state in which a control of a flag runs, also if it is written with limits. Empty for a control of a number.
 * @param {Control} control
 * @param {Reading | undefined} sensor
 */
function runningState({ on_when, limits }, sensor) {
  const start = limits.find(({ name }) => name.startsWith("on_"));
  if (on_when || !start || typeof sensor?.value !== "boolean") return on_when ?? "";
  const state = stateBeyond(start.name, limitValue(start));
  return state == null ? "" : valueText(sensor, state);
}

/**
 * Such as "On below 16 °C, off above 18 °C" or "On when Tank float is down". Empty for a control with only a schedule.
 * @param {Control} control
 */
function controlText(control) {
  const sensor = findReading(control.series ?? ""), state = runningState(control, sensor).toLowerCase();
  // These words do not describe a device.
  if (sensor && /^(yes|no|nobody|detected)$/.test(state)) return `On when ${titleOf(sensor)} reports “${state}”`;
  if (state) return `On when ${sensor ? subjectOf(sensor) : control.series} is ${state}`;
  return capitalized(control.limits.map(limit => `${LIMIT_WORDS[limit.name]?.toLowerCase()} ${amount(limitValue(limit), sensor?.unit)}`).join(", "));
}

/**
 * The value that a control follows.
 * @param {Reading} sensor
 */
function sensorText(sensor) {
  const value = valueText(sensor, sensor.value), age = isStale(sensor) && `, ${ago(sensor.t)}`;
  if (typeof sensor.value === "boolean") return `${age ? "Last" : "Now"} ${value.toLowerCase()}${age || ""}`;
  return `${subjectOf(sensor)} ${age ? "was" : "is"} ${value}${age || ""}`;
}

/** @param {Control} control */
function controlSummary(control) {
  const sensor = findReading(control.series ?? ""), text = controlText(control), adjust = adjustButton(controlRule(control));
  const setpointsLabel = adjust ? "Setpoints" : "Adjust";
  return element("div.control", { "data-key": "control " + control.name },
    element("div.what", {}, text && (sensor ? element("a", { href: chartLink(sensor) }, text) : text),
      control.scheduled && element("div", {}, scheduleText(control)),
      element("small", {}, sensor ? sensorText(sensor) : control.series ? `${control.series} has no value` : plainRule(control.name))),
    control.limits.some(limit => limit.bucket) && button(setpointsLabel + "…", () => whenAllowed(() => editSetpoints(control)),
      { "aria-label": `${setpointsLabel} ${plainRule(control.name)}`, "data-key": "setpoints" }),
    adjust);
}

/** @param {Control} control */
function editSetpoints(control) {
  const unit = findReading(control.series ?? "")?.unit;
  openSheet(`Adjust ${plainRule(control.name)}`, () => [
    note(sentence(controlRule(control).subject)),
    form("adjust", values => perform("adjust", () => saveSetpoints(control, values, unit)),
      control.limits.map(limit => limit.bucket && limitField(limit.name, limitValue(limit), unit, true)), element("button.primary", {}, "Save")),
  ]);
}

/** @param {Control} control @param {Record<string, string>} values @param {string | undefined} unit */
async function saveSetpoints(control, values, unit) {
  const limits = control.limits.map(limit => ({ ...limit, old: limitValue(limit), value: limit.bucket ? typedLimit(limit.name, limitValue(limit), values[limit.name]) : limit.value }));
  const low = limits.find(limit => limit.name.endsWith("below")), high = limits.find(limit => limit.name.endsWith("above"));
  question(limits, checkLimits(limits));
  // In this order the limits do not cross between the two writes, which would stop the control.
  const order = Number(high?.value) > Number(high?.old) ? [high, low] : [low, high];
  for (const limit of order) {
    if (!limit?.bucket || !limit.key || limit.value === limit.old) continue;
    const { bucket, key } = limit, value = String(limit.value);
    await putState(bucket, key, value);
    setpoints.set([{ bucket, key, value }, ...setpoints.value ?? []]);
  }
  return `Saved: ${limits.map(limit => `${LIMIT_WORDS[limit.name]?.toLowerCase()} ${amount(limit.value, unit)}`).join(", ")}.`;
}
