// Alarms and other things that need attention, and the verdict that follows from them.

/** @typedef {{key: string, tone: Tone, text: string, detail: string, href?: string}} Problem */

/** Conditions that people have caused on purpose. They are shown with their relay or alarm, and are no problems. */
const INTENDED = ["alarm-active", "alarm-silenced", "relay-overridden"];
const SEVERITIES = ["info", "warning", "critical"];
/** @type {Resource<AlarmEvent[]>} */
const alarmHistory = new Resource("the alarm history", RARELY, async () => (await getJSON("v1/alarms/history")).events.reverse());

/**
 * The most urgent first. The status also has the alarms of gateways that do not share their details.
 * @returns {Alarm[]}
 */
function activeAlarms() {
  const known = alarms.read()?.alarms ?? [], names = new Set(known.map(alarm => alarm.name));
  /** @param {Alarm} alarm */
  const urgency = alarm => (alarm.acknowledged_t ? 0 : 10) + SEVERITIES.indexOf(alarm.severity ?? "warning");
  return [...known, ...model.status?.alarms.filter(alarm => !names.has(alarm.name)) ?? []]
    .sort((one, other) => urgency(other) - urgency(one) || other.since_t - one.since_t);
}

/** @param {Alarm} alarm @returns {Tone} */
const toneOf = alarm => alarm.acknowledged_t || alarm.severity === "info" ? "warn" : "bad";

/** What the conditions of one device mean. The gateway's exact text follows as a detail. */
const DEVICE_FAULTS = new Map(Object.entries({
  "device-unreadable": "sends messages that cannot be read", "device-rejected": "sends messages that cannot be read",
  "device-empty": "sends messages without values", "device-stale": "has stopped reporting", "values-rejected": "has sent values that were rejected",
}));

/** @param {Condition} condition @returns {Problem} */
function problemOf({ code, severity, subject, text, remedy, since_t, peer }) {
  const fault = !subject.startsWith("(") && subject && DEVICE_FAULTS.get(code);
  return {
    key: [code, subject, peer].join(" "), tone: severity === "failed" ? "bad" : "warn",
    text: fault ? `${nameOf(subject)} ${fault}` : capitalized(/^(sink|readings)-/.test(code) ? text.replace(/\bsink /, "upload ") : text),
    detail: `${fault ? sentence(text) : ""} ${sentence(remedy)}${since_t === null ? "" : ` Since ${moment(since_t)}.`}`,
    href: fault ? link("device", { id: subject, gateway: peer }) : undefined,
  };
}

const HAZARDS = new Map([["water_leak", "water"], ["smoke", "smoke"], ["carbon_monoxide", "carbon monoxide"]]);

/**
 * The most urgent first.
 * @returns {Problem[]}
 */
function problems() {
  const conditions = (model.status?.conditions ?? []).filter(({ code }) => !INTENDED.includes(code));
  const found = conditions.filter((first, place) => !first.cause || conditions.findIndex(({ cause }) => cause === first.cause) === place).map(first => {
    if (!first.cause) return problemOf(first);
    // One cause is one item, with its consequences in the details.
    const all = conditions.filter(({ cause }) => cause === first.cause), lead = all.find(({ text }) => text === first.cause);
    const problem = problemOf({ ...lead ?? first, severity: first.severity, text: first.cause });
    return { ...problem, detail: [problem.detail, ...new Set(all.filter(other => other !== lead).map(({ text }) => sentence(text)))].join(" ") };
  });
  const shown = allDevices().filter(device => !isHidden(device)), drained = shown.filter(device => hasLowBattery(device) && !isSilent(device));
  for (const device of shown) {
    // Such a sensor may have no alarm, and the page must not say that all is well.
    const hazard = device.readings.find(reading => HAZARDS.has(reading.metric) && reading.value === true && !hasAlarm(reading));
    if (hazard) {
      found.unshift({
        key: "hazard " + device.id, tone: "bad", href: deviceLink(device), text: `${device.name} reports ${HAZARDS.get(hazard.metric)}`,
        detail: "No active alarm notifies anyone about it.",
      });
    }
  }
  if (drained.length) {
    found.push({
      key: "battery", tone: "warn", href: drained.length === 1 ? deviceLink(drained[0]) : link("devices"),
      text: drained.length === 1 ? `${drained[0].name} needs a new battery` : `${number(drained.length)} devices need a new battery`,
      detail: drained.length === 1 ? "It still reports." : sentence(drained.slice(0, 12).map(device => device.name).join(", ")),
    });
  }
  const silent = shown.filter(device => isSilent(device) && !hasCondition(device.id, "device-stale") && !device.readings.some(isFromDeadGateway));
  if (silent.length) {
    const [first] = silent, isOne = silent.length === 1;
    const state = isOffline(first) ? "is offline" : `has been silent for ${duration(now() - lastHeard(first))}`;
    found.push({
      key: "silent", tone: "warn", href: isOne ? deviceLink(first) : link("devices"),
      text: isOne ? `${first.name} ${state}` : `${number(silent.length)} devices have stopped reporting`,
      detail: "Check the battery and the connection. A device that is out of use can be retired on its page.",
    });
  }
  return found.sort((one, other) => +(other.tone === "bad") - +(one.tone === "bad"));
}

/** @returns {{tone: Tone, text: string}} */
function verdict() {
  if (model.isSignedOut) return { tone: "dim", text: "Signed out" };
  if (model.lostAt) return { tone: "bad", text: "No connection" };
  const tones = [...activeAlarms().map(toneOf), ...problems().map(problem => problem.tone)];
  if (!model.status || !latest.value && !latest.error) return { tone: "dim", text: "Connecting…" };
  if (!tones.length && !latest.error && !allDevices().length) return { tone: "dim", text: "Waiting for sensors" };
  if (!tones.length) return latest.error ? { tone: "warn", text: "Values may be missing" } : { tone: "good", text: "All is well" };
  const text = tones.length === 1 ? "1 thing needs attention" : `${number(tones.length)} things need attention`;
  return { tone: tones.includes("bad") ? "bad" : "warn", text };
}

/** @param {Problem} problem */
function problemItem({ key, tone, text, detail, href }) {
  return element(`details.problem.${tone}`, { "data-key": key }, element("summary", {}, icon(tone), element("span", {}, text)),
    element("p", {}, detail, " ", href && element("a", { href }, "Show details")));
}

/** @param {string} rule @param {string} series */
function alarmTitle(rule, series) {
  const reading = findReading(series);
  return [plainRule(rule), reading ? nameOf(reading.device) : nameOf(series)].filter(Boolean).join(": ");
}

/**
 * The gateway's sentence without the names, which the title has: "is 17 %, below 20".
 * @param {{text?: string | null, series?: string | null}} alarm
 */
function alarmDetail(alarm) {
  const text = alarm.text ?? "", series = alarm.series ?? "";
  // The id of a named series stands in parentheses.
  const mark = [`: ${series} `, `(${series}) `].find(mark => text.includes(mark)), reading = findReading(series);
  const detail = mark && reading ? `${labelOf(reading)} ${text.slice(text.indexOf(mark) + mark.length)}` : capitalized(text);
  return detail.replace(/ at (\d{4}-\d\d-\d\dT[\d:.]+Z)$/, (whole, time) => Date.parse(time) ? ` on ${dateAndTime(Date.parse(time))}` : whole);
}

/** @param {Alarm} alarm @param {string} title */
const acknowledge = (alarm, title) => perform("acknowledge " + alarm.name, async () => {
  alarms.set(await post("v1/alarms/ack", { alarm: globOf(alarm.name) }));
  return `${title} is acknowledged.`;
});

/** The alarm that a notification has led to. A link alone acknowledges nothing, as programs open links for previews. */
function linkedAlarm() {
  if (!parameter("ack") || !alarms.value) return null;
  const alarm = activeAlarms().find(({ alarm, series }) => `${alarm}: ${series}` === parameter("ack"));
  if (!alarm) return note("The alarm of that notification has ended.");
  const title = alarmTitle(alarm.alarm ?? "", alarm.series ?? "");
  return !alarm.acknowledged_t && element("p", { "data-key": "linked" },
    button(`Acknowledge ${title}`, () => whenAllowed(() => acknowledge(alarm, title)), { class: "primary" }));
}

/** @param {Alarm} alarm */
function alarmItem(alarm) {
  const reading = findReading(alarm.series ?? ""), title = alarm.alarm ? alarmTitle(alarm.alarm, alarm.series ?? "") : alarm.name;
  const rule = rules.read()?.alarms.find(rule => rule.name === alarm.alarm);
  const isCurrent = reading && rule && !rule.aggregate && (alarm.limit != null || rule.is && alarm.value != null) && !isStale(reading);
  const limit = typeof reading?.value === "number" && alarm.limit != null ? `, limit ${amount(alarm.limit, alarm.unit)}` : "";
  const value = isCurrent ? valueText(reading, reading.value) : "";
  const detail = isCurrent ? `Now ${typeof reading.value === "boolean" ? value.toLowerCase() : value}${limit}` : alarmDetail(alarm);
  const facts = [detail, `since ${moment(alarm.since_t)}`, alarm.acknowledged_t && `acknowledged ${moment(alarm.acknowledged_t)}`, alarm.silenced && "silenced"];
  return element(`article.alarm.${model.lostAt ? "dim" : toneOf(alarm)}`, { "data-key": alarm.name + alarm.gateway }, icon("bell"),
    element("div.what", {}, element("strong", {}, reading ? element("a", { href: chartLink(reading) }, title) : title),
      alarm.severity === "critical" && badge("bad", "Critical"), element("small", {}, capitalized(facts.filter(Boolean).join(" · ")))),
    alarm.alarm && !model.lostAt && element("div.actions", {},
      !alarm.acknowledged_t && button("Acknowledge", () => whenAllowed(() => acknowledge(alarm, title)), { "aria-label": `Acknowledge ${title}`, "data-key": "acknowledge" }),
      button("Silence…", () => whenAllowed(() => chooseSilence(alarm.name, title)), { "aria-label": `Silence ${title}` })));
}

/** @param {string} name @param {string} title */
function chooseSilence(name, title) {
  const lengths = { "1 hour": "1h", "8 hours": "8h", "1 day": "1d", "1 week": "7d" };
  openSheet(`Silence ${title}`, () => [
    note("Nobody is notified of this alarm for the time that you choose. It stays on this page, and still switches its relay."),
    element("div.choices", {}, Object.entries(lengths).map(([label, length]) =>
      button(`For ${label}`, () => silence(globOf(name), length, `${title} is silenced for ${label}.`)))),
  ]);
}

/** @param {string} pattern @param {string} length @param {string} result */
const silence = (pattern, length, result) => perform("silence " + pattern, async () => {
  alarms.set(await post("v1/alarms/silence", { alarm: pattern, for: length }));
  alarmHistory.expire();
  return result;
});

/** @param {Alarms["silences"][0]} entry */
function silenceItem({ pattern, until_t }) {
  const [rule, series = ""] = pattern.split(/: (.*)/s), title = alarmTitle(rule, series);
  return element("article.alarm.dim", { "data-key": "silence " + pattern }, icon("dim"),
    element("div.what", {}, element("strong", {}, title), element("small", {}, `Silenced until ${moment(until_t)}`)),
    element("div.actions", {},
      button("End silence", () => whenAllowed(() => silence(pattern, "0s", "The silence has ended.")), { "aria-label": `End silence of ${title}` })));
}

/** @type {Record<string, [Tone, string] | undefined>} */
const EVENT_WORDS = {
  active: ["bad", "Began"], cleared: ["good", "Ended"], history: ["dim", "Reported late"], acknowledged: ["dim", "Acknowledged"],
  silenced: ["dim", "Silence"], escalated: ["warn", "Escalated"], overridden: ["dim", "Override"],
};

/** @param {AlarmEvent} event */
function eventItem(event) {
  const [tone, word] = EVENT_WORDS[event.state] ?? ["dim", event.state], reading = findReading(event.series);
  const title = alarmTitle(event.alarm, event.series);
  const href = reading && chartLink(reading, { since: event.t - 3 * HOUR, until: event.t + 3 * HOUR });
  return element("li.event", {}, element("div.what", {}, href ? element("a", { href }, title) : title,
    element("small", {}, dateAndTime(event.t))), badge(tone, word),
    element("p", {}, event.state === "acknowledged" ? capitalized(/, (by .*)$/s.exec(event.text)?.[1] ?? "") : alarmDetail(event)));
}

function alarmsView() {
  const active = paged(activeAlarms(), 20), others = problems(), events = alarmHistory.read();
  const past = paged(events ?? [], 25, "history");
  return [
    element("div.title", {}, heading("Alarms", 1), element("a.button", { href: "#limits" }, "Limits and times")), linkedAlarm(),
    element("section.stack", { "data-key": "active" }, active.shown.map(alarmItem), active.pager,
      !active.shown.length && note("No alarm is active."), alarms.value?.silences.map(silenceItem)),
    others.length > 0 && element("section.stack", { "data-key": "others" }, heading("Other things that need attention"), others.map(problemItem)),
    element("section", {}, heading("History"),
      events?.length ? element("ul.rows", {}, past.shown.map(eventItem)) : note(events ? "Nothing has happened yet." : "Loading…"), past.pager),
  ];
}
