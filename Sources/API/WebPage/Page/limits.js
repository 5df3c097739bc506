// The limits and schedules of alarms and controls, and the forms that adjust them for the whole site.

/**
 * An alarm or a control.
 * @typedef {Adjustable & {key: string, name: string, subject: string, reading?: Reading, limits: [string, number | null][], isAlarm: boolean,
 *   hasSetpoints?: boolean, state?: string}} Rule
 */

const DAY_CHOICES = [["", "Every day"], ["Mon-Fri"], ["Sat-Sun"], ["Mon,Wed,Fri"], ...["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"].map(day => [day])];

/** @param {Control} control @returns {Rule} */
function controlRule(control) {
  const reading = findReading(control.series ?? ""), relayNames = control.devices.map(nameOf).join(" or ");
  return {
    ...control, key: "control/" + control.name, reading, isAlarm: false, limits: control.limits.map(({ name, value }) => [name, value]),
    hasSetpoints: control.limits.some(limit => limit.bucket), state: runningState(control, reading).toLowerCase(),
    subject: `Switches ${relayNames}${control.series ? ` by ${reading ? titleOf(reading) : control.series}` : ""}`,
  };
}

/** @param {AlarmRule} alarm @returns {Rule} */
function alarmRule(alarm) {
  const watched = [...latest.value?.values() ?? []].filter(reading => !reading.device.startsWith("(") && watches(alarm, reading));
  const subject = watched.length === 1 ? titleOf(watched[0]) : `${alarm.series} (${counted(watched.length, "value")})`;
  /** @type {[string, number | null][]} */
  const limits = [["below", alarm.below], ["above", alarm.above]];
  // An aggregate has another scale than the readings.
  const reading = alarm.aggregate || watched.some(({ unit }) => unit !== watched[0].unit) ? undefined : watched[0];
  const state = reading && typeof reading.value === "boolean" ? alarmingState(alarm, reading) : alarm.is;
  return { ...alarm, key: "alarm/" + alarm.name, reading, state, isAlarm: true, limits: limits.filter(([, value]) => value != null), subject: `Watches ${subject}` };
}

/** @param {{schedule: string[], next_t?: number | null}} rule */
const scheduleText = ({ schedule, next_t }) => schedule.join(" and ").replaceAll("-", "–") + (next_t ? `, next ${moment(next_t)}` : "");

/** @param {[string, number | null][]} limits @param {string[]} schedule @param {string} [unit] */
const valuesText = (limits, schedule, unit) => capitalized([
  ...limits.map(([name, value]) => `${LIMIT_WORDS[name]?.toLowerCase()} ${amount(value, unit)}`), scheduleText({ schedule }),
].filter(Boolean).join(", "));

/** @param {string} key @param {"PUT" | "DELETE"} method @param {Members} members */
async function changeRule(key, method, members = {}) {
  rules.set(await getJSON(`v1/rules/${key.split("/").map(encodeURIComponent).join("/")}?${query(members)}`, { method }));
}

/**
 * A doubt if an alarm with these limits would begin now.
 * @param {Reading | undefined} reading
 * @param {Record<string, number | null>} limits
 */
function immediateAlarm(reading, { above, below }) {
  const value = Number(reading?.value);
  return reading && (value > (above ?? Infinity) || value < (below ?? -Infinity))
    && `${titleOf(reading)} is ${valueText(reading, reading.value)}, so the alarm would begin`;
}

/** @param {string} name @param {number | null} value @param {string | undefined} unit @param {boolean} required */
const limitField = (name, value, unit, required) => field(`${LIMIT_WORDS[name]}${unit ? ` (${unit})` : ""}`, name,
  { value: setpointText(value), required, inputmode: Number(value) > 5 && "decimal" });

/** @param {string} period Empty for a new one. @param {number} index */
function periodRow(period, index) {
  const [, days = "", from = "", to = ""] = /^(?:(\S+) )?([\d:]+)-([\d:]+)$/.exec(period) ?? [];
  const options = DAY_CHOICES.some(([value]) => value === days) ? DAY_CHOICES : [[days], ...DAY_CHOICES];
  /** @param {string} label @param {string} value */
  const time = (label, value) => field(label, label + index, { type: "time", value, step: value.length > 5 && 1, "aria-label": `${label} ${index + 1}` });
  return element("div.period", {}, choice(period ? "Days" : "Add a time", "days" + index, options, days), time("From", from), time("To", to.replace("24:00", "00:00")));
}

/** @param {Record<string, string>} values @param {number} count Of the rows. */
function typedSchedule(values, count) {
  const rows = Array.from({ length: count }, (_, index) => ["days", "From", "To"].map(name => values[name + index])).filter(([, from, to]) => from || to);
  if (rows.some(([, from, to]) => !from || !to)) throw new Error("nothing was saved: a time needs both “From” and “To”");
  if (!rows.length) throw new Error("nothing was saved: the schedule needs at least one time");
  return rows.map(([days, from, to]) => `${days} ${from}-${to === "00:00" ? "24:00" : to}`.trim());
}

/** @param {Rule} rule */
function adjustRule(rule) {
  const { adjustable, reading } = rule, unit = reading?.unit, periods = adjustable.schedule ? [...rule.schedule, ""] : [];
  const editable = rule.limits.filter(([name]) => adjustable.limits.includes(name));
  /** @param {Record<string, string>} values */
  const save = values => perform("adjust", async () => {
    const limits = editable.map(([name, old]) => ({ name, old, value: typedLimit(name, old, values[name]) }));
    const outside = limits.find(({ value }) => value < (adjustable.lowest ?? -Infinity) || value > (adjustable.highest ?? Infinity));
    if (outside) throw new Error(`nothing was saved: “${LIMIT_WORDS[outside.name]}” must be from ${number(adjustable.lowest)} to ${amount(adjustable.highest, unit)}`);
    const changed = Object.fromEntries(limits.filter(({ old, value }) => old !== value).map(({ name, value }) => [name, value]));
    question([rule.key, changed], checkLimits(limits) || rule.isAlarm && immediateAlarm(reading, changed));
    await changeRule(rule.key, "PUT", { ...changed, schedule: periods.length ? typedSchedule(values, periods.length) : null });
    return `${plainRule(rule.name)} is saved for the whole site.`;
  });
  openSheet(`Adjust ${plainRule(rule.name)}`, () => [
    note(sentence(rule.subject), adjustable.lowest != null && ` Limits may be from ${number(adjustable.lowest)} to ${amount(adjustable.highest, unit)}.`,
      adjustable.longest_s != null && ` A day may have ${runTime(Number(adjustable.shortest_s))} to ${runTime(adjustable.longest_s)}.`,
      periods.length > 2 && " Clear a time to remove it."),
    form("adjust", save, editable.map(([name, value]) => limitField(name, value, unit, true)), periods.map(periodRow), element("button.primary", {}, "Save")),
  ]);
}

/** @param {Rule} rule */
const adjustButton = rule => (rule.adjustable.limits.length > 0 || rule.adjustable.schedule)
  && button("Adjust…", () => whenAllowed(() => adjustRule(rule)), { "aria-label": `Adjust ${plainRule(rule.name)}`, "data-key": "adjust" });

/**
 * The states of a boolean as rules name them, each with its word for people. False comes first.
 * @param {Reading} reading
 */
const stateChoices = reading => (meaningOf(reading)?.flag_words ?? ["No", "Yes"]).map(word => [word.toLowerCase().replaceAll(" ", "_"), word]);

function addAlarm() {
  const notifiers = rules.value?.notifiers ?? [];
  if (!notifiers.length) return toast("An alarm cannot be added: the configuration has no notifier.", true);
  const readings = allDevices().flatMap(device => device.readings.filter(reading => typeof reading.value !== "string"));
  let chosen = readings[0];
  /** @param {Record<string, string>} values */
  const save = values => perform("adjust", async () => {
    const reading = readings[+values.series], name = (values.name.match(/[\p{L}\p{N}_]+/gu) ?? []).join("-");
    const limits = ["below", "above"].filter(name => values[name]?.trim()).map(name => ({ name, old: null, value: typedLimit(name, null, values[name]) }));
    const numbers = Object.fromEntries(limits.map(({ name, value }) => [name, value]));
    const { notify, severity, hold_s, is } = values;
    const isInState = is === stateChoices(reading)[Number(reading.value)]?.[0] && `${titleOf(reading)} is ${is}, so the alarm would begin`;
    question([name, numbers, is], is ? isInState : checkLimits(limits) || immediateAlarm(reading, numbers));
    await changeRule("alarm/" + name, "PUT", { ...numbers, is, series: globOf(`${reading.device}/${reading.metric}`), notify, severity, hold_s });
    return `${plainRule(name)} is saved for the whole site.`;
  });
  const options = readings.map((reading, index) => [String(index), `${titleOf(reading)} (${valueText(reading, reading.value)})`]);
  /** @param {{target: HTMLSelectElement}} event */
  const onchange = event => {
    chosen = readings[+event.target.value];
    render();
  };
  openSheet("New alarm", () => form("new-alarm", save,
    field("Name", "name", { required: true, maxlength: 40, autocapitalize: "sentences", placeholder: "such as Too warm" }),
    element("label", { onchange }, "Value", element("select", { name: "series" }, options.map(([value, words]) => element("option", { value }, words)))),
    typeof chosen?.value === "boolean" ? choice("When it is", "is", stateChoices(chosen), stateChoices(chosen)[Number(!chosen.value)][0])
      : element("div.pair", { "data-key": "limits" }, limitField("below", null, undefined, false), limitField("above", null, undefined, false)),
    element("div.pair", {}, choice("For at least", "hold_s", [["0", "At once"], ["60", "1 minute"], ["300", "5 minutes"], ["1800", "30 minutes"]], "60"),
      choice("Severity", "severity", SEVERITIES.map(severity => [severity, capitalized(severity)]), "warning")),
    choice("Notify", "notify", notifiers.map(name => [name])), element("button.primary", {}, "Save")));
}

/** @param {Adjustment} adjustment @param {string} name */
function undoButton({ key, is_new_alarm }, name) {
  const undo = () => perform("adjust", () => changeRule(key, "DELETE").then(() => is_new_alarm ? `${name} is removed.` : `${name} has the installer's values again.`));
  const confirm = () => openSheet(`Remove ${name}?`, () => [note("It will no longer send notifications."), button("Remove it", undo)]);
  const label = is_new_alarm ? "Remove…" : "Undo";
  return button(label, () => whenAllowed(is_new_alarm ? confirm : undo), { "aria-label": `${label} ${name}`, "data-key": "undo" });
}

/** @param {Rule} rule */
function ruleCard(rule) {
  const adjustment = rules.value?.adjustments.find(({ key }) => key === rule.key), name = plainRule(rule.name), unit = rule.reading?.unit;
  const state = rule.state && `${rule.isAlarm ? "When" : "On when"} it is ${rule.state}`;
  const origin = adjustment && `${adjustment.by ? `by ${adjustment.by} ` : ""}on ${dateAndTime(adjustment.t)}`;
  const installed = adjustment && valuesText(rule.limits.map(([limit, value]) => [limit, adjustment.file.limits[limit] ?? value]), adjustment.file.schedule, unit);
  return element("article.card.rule", { "data-key": rule.key }, heading(name, 3), element("small", {}, rule.subject),
    element("p", {}, [state, valuesText(state ? [] : rule.limits, rule.schedule, unit)].filter(Boolean).join(". ") || "Only checks for missing readings"),
    adjustment && element("small", {}, adjustment.is_new_alarm ? `Created ${origin}.` : `Changed ${origin}. The installer has set: ${installed}.`),
    adjustment?.fault && element("small.warn", {}, `That change is ignored, as ${adjustment.fault}.`),
    element("div.actions", {}, adjustButton(rule) || element("small", {}, rule.hasSetpoints ? "Its limits are on the card of its relay." : "It cannot be changed here."), adjustment && undoButton(adjustment, name)));
}

function limitsView() {
  const all = rules.read();
  if (!all) return note("Loading…");
  const [controls, watching] = [all.controls.map(controlRule), all.alarms.map(alarmRule)];
  const orphans = all.adjustments.filter(({ key }) => ![...controls, ...watching].some(rule => rule.key === key));
  return [
    element("div.title", {}, heading("Limits and times", 1), button("New alarm…", () => whenAllowed(addAlarm))),
    controls.length > 0 && element("section.stack", { "data-key": "controls" }, heading("Controls"), controls.map(ruleCard)),
    element("section.stack", { "data-key": "alarms" }, heading("Alarms"), watching.length ? watching.map(ruleCard) : note("No alarms yet.")),
    orphans.length > 0 && element("section", { "data-key": "orphans" }, heading("Changes without a rule"), element("ul.rows", {},
      orphans.map(orphan => element("li", { "data-key": orphan.key }, element("span", {}, sentence(orphan.text)), undoButton(orphan, orphan.key))))),
  ];
}
