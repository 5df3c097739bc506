// Relays as switches, and the setpoints of their controls. A switch shows only what the relay has confirmed.

const OVERRIDE_LENGTHS = { "15 minutes": "15min", "1 hour": "1h", "4 hours": "4h", "1 day": "1d" };
/** @type {Record<string, string | undefined>} */
const LIMIT_WORDS = { on_below: "On below", off_above: "Off above", on_above: "On above", off_below: "Off below", above: "Above", below: "Below" };

/** @param {Device} device */
function relayOf({ id, gateway }) {
  const candidates = relays.read()?.filter(relay => relay.device === id) ?? [];
  return candidates.find(relay => !gateway || relay.gateway === gateway) ?? (gateway === site.value?.name ? candidates[0] : undefined);
}

/**
 * Requests name no gateway, and a gateway prefers its own relay.
 * @param {Relay} relay
 */
const isAmbiguous = relay => relay.gateway !== model.status?.gateway && relays.value?.some(other => other !== relay && other.device === relay.device);
/** @param {string} device */
const controlsOf = device => rules.read()?.controls.filter(control => control.devices.includes(device)) ?? [];

/** @param {Relay} relay */
function relayExplanation({ device, reported, wanted, reason, obstacle, protection, override_until_t }) {
  if (pendingActions.has("relay " + device)) return "Waiting for the relay to confirm…";
  if (wanted && (obstacle || wanted !== reported)) return `Should be ${wanted}, but ${obstacle ?? "has not confirmed it yet"}`;
  if (protection) return `Kept off: ${protection}`;
  if (override_until_t) return `Held ${wanted} until ${moment(override_until_t)}`;
  if (reason) return reason.startsWith("control ") ? reason.replace(/^control [^,]*/, "Automatic").replace(", as ", ": ") : `Set by ${reason}`;
  return reported ? "Manual" : "Its state is not known";
}

/**
 * The value on which the deciding rule rests.
 * @param {Relay} relay
 */
function decidingInput({ reason, inputs }) {
  return inputs.find(({ rule }) => reason === rule || reason?.startsWith(rule + ","));
}

/** @param {Relay} relay */
function relayInput(relay) {
  const input = decidingInput(relay);
  return input && element("small", {}, `${capitalized(input.rule)}: ${input.value === null ? "no usable value" : amount(input.value, input.unit)}, ${ago(input.t)}`);
}

/** @param {Device} device @param {Relay} relay */
function relaySwitch(device, relay) {
  const isDoubtful = relay.obstacle || relay.wanted && relay.wanted !== relay.reported;
  return element("div.relay", {},
    element("div.what", {}, element(`span.value.${model.lostAt ? "stale" : ""}`, {}, capitalized(relay.reported ?? "unknown")),
      element(`small.${isDoubtful ? "warn" : ""}`, {}, relayExplanation(relay)), relayInput(relay)),
    button(null, () => whenAllowed(() => chooseState(device, relay)), {
      class: "switch" + (relay.reported && !model.lostAt ? "" : " unknown"), role: "switch", "aria-checked": String(relay.reported === "on"),
      "aria-label": device.name + (relay.reported ? "" : ", state unknown"), "aria-busy": String(pendingActions.has("relay " + device.id)),
    }));
}

/**
 * The choice also keeps a thumb that scrolls from starting a pump.
 * @param {Device} device
 * @param {Relay} relay
 */
function chooseState(device, relay) {
  if (isAmbiguous(relay)) return toast(`Several gateways have a relay ${device.id}. Switch this one in the web UI of ${relay.gateway}.`, true);
  const isAutomatic = controlsOf(device.id).length > 0;
  // A control or an override would undo a plain command.
  const acceptsCommand = !isAutomatic && !relay.wanted;
  const isSettled = relay.reported && (relay.wanted ?? relay.reported) === relay.reported;
  // A hold can also be extended.
  const verbs = isSettled && !relay.override_until_t ? [relay.reported === "on" ? "off" : "on"] : ["on", "off"];
  openSheet(device.name, () => [
    verbs.map(verb => element("div.choices", {}, heading(`Switch ${verb}`, 3),
      Object.entries(OVERRIDE_LENGTHS).map(([label, length]) =>
        button(`${capitalized(verb)} for ${label}`, () => switchRelay(device, () => override(device, verb, length)))),
      acceptsCommand && button(`${capitalized(verb)} until switched again`, () => switchRelay(device, () => command(device.id, verb)), { class: "wide" }))),
    note(isAutomatic ? "When the time is over, its control decides again." : "When the time is over, it returns to its safe state, which is usually off."),
    relay.failed && button("Reset its failure", () => switchRelay(device, () => override(device, "reset"))),
    relay.override_until_t && button(isAutomatic ? "Back to automatic now" : "End the override now", () => switchRelay(device, () => override(device, "end"))),
  ]);
}

/** @param {Device} device @param {() => Promise<string>} action */
function switchRelay(device, action) {
  closeSheet();
  // A person who changes their mind need not wait for a relay that does not answer.
  const key = "relay " + device.id;
  whenAllowed(() => perform(pendingActions.has(key) ? "changed " + key : key, () => action().finally(() => relays.expire())));
}

/** @param {Device} device @param {string} verb @param {string} [length] */
async function override(device, verb, length) {
  relays.set((await post("v1/override", { device: device.id, verb, for: length })).relays);
  if (verb === "end") return `${device.name} is no longer overridden.`;
  if (verb === "reset") return `${device.name} may start again.`;
  const relay = relayOf(device);
  if (relay?.reported === verb && !relay.obstacle) return `${device.name} is ${verb}.`;
  if (relay && relay.wanted !== verb) return `${device.name} follows a later override.`;
  throw new Error(`${device.name} has not confirmed that it is ${verb}. The gateway keeps trying`);
}

/** @param {string} device @param {string} verb @param {string} [argument] */
async function command(device, verb, argument) {
  // With an id, the command runs once even if the browser repeats the request.
  const id = crypto.getRandomValues(new Uint32Array(2)).join("-");
  const { state, reason } = await post("v1/command", { device, verb, argument, id });
  if (state === "done") return `${nameOf(device)} has confirmed “${verb}”.`;
  const outcome = state === "unknown" ? "has not confirmed" : "has not carried out";
  throw new Error(`${nameOf(device)} ${outcome} “${verb}”: ${reason ?? state}`);
}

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

/** @param {Control} control @param {Relay} relay */
function controlForm(control, relay) {
  const sensor = findReading(control.series ?? "");
  // The switch above already shows the value of the control that decides.
  const isValueShown = decidingInput(relay)?.rule === "control " + control.name;
  const lastValue = sensor && !isValueShown ? `, ${isStale(sensor) ? "last" : "now"} ${valueText(sensor, sensor.value)}` : "";
  /** @param {Limit} limit */
  const row = limit => {
    const label = LIMIT_WORDS[limit.name] ?? limit.name, value = limitValue(limit);
    const input = limit.bucket && element("input", {
      // A field of the type number may drop a decimal comma, and an iPhone's keypad for decimals has no minus.
      inputmode: Number(value) > 5 && "decimal", autocomplete: "off",
      required: true, name: limit.name, value: setpointText(value), placeholder: "not set", readonly: !mayControl(),
      "aria-label": `${plainRule(control.name)}: ${label.toLowerCase()}`, oninput: renderSoon,
    });
    return element("label", {}, label, element("span", {}, input || number(value), " ", sensor?.unit));
  };
  const key = "control " + control.name;
  return element("div.control", { "data-key": key },
    element("small", {}, sensor ? `Follows ${sensor.device === "derived" ? labelOf(sensor) : nameOf(sensor.device)}${lastValue}`
      : control.series ? `Follows ${control.series}, which has no value` : plainRule(control.name)),
    control.scheduled && element("small", {}, scheduleText(control)),
    form(key, (values, form) => whenAllowed(() => perform(key, () => saveSetpoints(control, values, form))), control.limits.map(row),
      control.limits.some(limit => limit.bucket)
      && element(`button.${isEdited(key) ? "primary" : ""}`, { "data-key": "save", "aria-label": `Save ${control.name}` }, pendingActions.has(key) ? "Saving…" : "Save"),
      adjustButton(controlRule(control))));
}

/** @param {string} key Of a form. */
function isEdited(key) {
  const inputs = [...document.forms].find(form => form.dataset.key === key)?.querySelectorAll("input") ?? [];
  return [...inputs].some(input => input.value !== input.defaultValue);
}

/** @param {Control} control @param {Record<string, string>} values @param {HTMLFormElement} form */
async function saveSetpoints(control, values, form) {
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
  render();
  form.reset();
  const unit = findReading(control.series ?? "")?.unit;
  return `Saved: ${limits.map(limit => `${LIMIT_WORDS[limit.name]?.toLowerCase()} ${amount(limit.value, unit)}`).join(", ")}.`;
}
