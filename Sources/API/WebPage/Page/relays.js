// Relays as switches. A switch shows only what the relay has confirmed.

const OVERRIDE_LENGTHS = { "5 minutes": "5min", "10 minutes": "10min", "30 minutes": "30min", "1 hour": "1h", "4 hours": "4h", "1 day": "1d" };
/** The reasons of a control that its limits or its schedule already give on the card. */
const USUAL_REASONS = /, (until its limit is reached|as it is not needed|(within|outside) its schedule)$/;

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

/** @param {Relay} relay */
function relayExplanation({ device, reported, wanted, reason, obstacle, protection, override_until_t }) {
  if (pendingActions.has("relay " + device)) return "Waiting for the relay to confirm…";
  if (wanted && (obstacle || wanted !== reported)) return `Should be ${wanted}, but ${obstacle ?? "has not confirmed it yet"}`;
  if (protection) return `Kept off: ${protection}`;
  if (override_until_t) return `Held ${wanted} until ${moment(override_until_t)}`;
  if (reason?.startsWith("control ")) return reason.replace(USUAL_REASONS, "").replace(/^control [^,]*/, "Automatic").replace(", as ", ": ");
  if (reason) return `Set by ${reason}`;
  return reported ? "Manual" : "Its state is not known";
}

/**
 * Replaces the ids of series in a sentence of the gateway with the names that people have given them.
 * @param {string} text
 */
const withNames = text => text.replace(/[^\s(]+\/[^\s,)]+/g, id => {
  const reading = findReading(id);
  return reading ? subjectOf(reading) : id;
});

/** @param {Device} device @param {Relay} relay */
function relaySwitch(device, relay) {
  const isDoubtful = relay.obstacle || relay.wanted && relay.wanted !== relay.reported;
  return element("div.relay", {},
    element("div.what", {}, element(`span.value.${model.lostAt ? "stale" : ""}`, {}, capitalized(relay.reported ?? "unknown")),
      element(`small.${isDoubtful ? "warn" : ""}`, {}, withNames(relayExplanation(relay)))),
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
    verbs.map(verb => element("div.choices.lengths", {}, heading(`Switch ${verb} for`, 3),
      Object.entries(OVERRIDE_LENGTHS).map(([label, length]) =>
        button(label, () => switchRelay(device, () => override(device, verb, length)), { "aria-label": `${capitalized(verb)} for ${label}` })),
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
