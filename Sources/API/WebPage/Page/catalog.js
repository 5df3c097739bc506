// The devices of the site: their values, the names and groups that people have given them, and whether they are silent.

/** @typedef {{name: string, group: string, favourite: boolean, hidden_t: number, labels: Record<string, string>, shown: string[]}} DeviceSettings */
/**
 * @typedef {object} Device
 * @property {string} id
 * @property {string} gateway Empty unless several gateways have a device with this id.
 * @property {string} name
 * @property {DeviceSettings} settings
 * @property {Reading[]} readings The most telling first.
 * @property {string} searchText
 */

/**
 * Keys must not contain + or #, which names of devices may.
 * @param {string} id
 */
const settingsKey = id => "device/" + id.replace(/[%+#]/g, encodeURIComponent);

/**
 * Any client with the control token may have written the entry, so each member is checked.
 * @param {string} id
 * @returns {DeviceSettings}
 */
function settingsOf(id) {
  let entry;
  try {
    entry = JSON.parse(sharedSettings.value?.[settingsKey(id)] ?? "{}");
  } catch {
    entry = null;
  }
  /** @param {unknown} value */
  const text = value => typeof value === "string" ? value.trim().slice(0, 80) : "";
  return {
    name: text(entry?.name), group: text(entry?.group), favourite: entry?.favourite === true,
    hidden_t: typeof entry?.hidden_t === "number" ? entry.hidden_t : 0,
    shown: Array.isArray(entry?.shown) ? entry.shown.map(String) : [],
    labels: Object.fromEntries(Object.entries(entry?.labels ?? {}).map(([metric, label]) => [metric, text(label)]).filter(([, label]) => label)),
  };
}

/** @param {string} id @param {Partial<DeviceSettings>} changes */
async function saveSettings(id, changes) {
  // Somebody else may have changed another member since the last poll.
  sharedSettings.value = await getJSON("v1/page");
  const members = Object.entries({ ...settingsOf(id), ...changes })
    .filter(([, value]) => typeof value === "object" ? Object.keys(value).length : value);
  const key = settingsKey(id), body = JSON.stringify(Object.fromEntries(members));
  await request("v1/page/" + encodeURIComponent(key), members.length ? { method: "PUT", body } : { method: "DELETE" });
  sharedSettings.set({ ...sharedSettings.value, [key]: body });
}

/**
 * zigbee2mqtt reports on itself as if it were a device.
 * @param {string} id
 */
const isBridge = id => id === "bridge" && meaningOf({ device: id, metric: "state" }) != null;

/** @param {string} id */
const nameOf = id => settingsOf(id).name || catalog.inheritedNames.get(id) || (id === "derived" ? "Calculated" : isBridge(id) ? "Zigbee bridge" : id);

/** @param {{device: string, metric: string}} series */
function labelOf({ device, metric }, { labels } = settingsOf(device)) {
  return Object.keys(labels).includes(metric) ? labels[metric] : meaningOf({ device, metric })?.name ?? usualLabel({ device, metric });
}

/** @param {{device: string, metric: string}} series */
const usualLabel = series => meaningOf(series)?.label ?? series.metric;

/**
 * A value in the unit of its reading, which is also that of limits.
 * @param {{device: string, metric: string, unit?: string}} series
 * @param {Reading["value"]} value
 */
function valueText(series, value) {
  if (typeof value === "boolean") return (meaningOf(series)?.flag_words ?? ["No", "Yes"])[+value];
  return typeof value === "number" ? amount(value, series.unit) : value;
}

/**
 * A reading in the unit that people read, such as kWh for Wmin.
 * @param {Reading} reading
 * @param {(value: number) => number} round
 */
function displayText(reading, round = value => value) {
  const { value, unit } = reading, meaning = meaningOf(reading);
  if (typeof value !== "number") return valueText(reading, value);
  return meaning?.display_factor && meaning.unit === unit ? amount(round(value * meaning.display_factor), meaning.display_unit) : amount(round(value), unit);
}

/** @param {{device: string, metric: string}} series */
const titleOf = series => `${nameOf(series.device)} · ${labelOf(series)}`;

/**
 * The name of a series in a sentence. The device's name is enough for its most telling value.
 * @param {{device: string, metric: string}} series
 */
const subjectOf = series => series.device === "derived" ? labelOf(series) : meaningOf(series)?.rank === 0 ? nameOf(series.device) : titleOf(series);

/**
 * The state of a flag whose time people ask for: a door's open time, although its contact is true while it is closed.
 * @param {{device: string, metric: string}} series
 */
const notableState = series => !/^open$/i.test(valueText(series, false));

/**
 * The state of a flag that lies beyond a limit: "below 0.5" means false. Null if both states do, or neither.
 * @param {string} side Such as "below" or "on_above".
 * @param {number | null} limit
 */
function stateBeyond(side, limit) {
  const states = [false, true].filter(state => limit != null && (side.endsWith("below") ? +state < limit : +state > limit));
  return states.length === 1 ? states[0] : null;
}

const catalog = {
  /** @type {unknown[]} */
  inputs: [],
  /** @type {Device[]} */
  devices: [],
  /**
   * The names of the devices that others have replaced, by the id of the successor.
   * @type {Map<string, string | null>}
   */
  inheritedNames: new Map(),
};

/** Sorted by name. Events change readings in place, so the list is made anew only when an answer has changed. */
function allDevices() {
  const inService = deviceCounts.value?.filter(device => device.state !== "retired") ?? [];
  const ids = [...relays.read()?.map(relay => relay.device) ?? [], ...inService.map(device => device.id)];
  const inputs = [latest.read(), sharedSettings.read(), meanings.read(), ids.join("\n")];
  if (inputs.some((input, index) => input !== catalog.inputs[index])) {
    catalog.inputs = inputs;
    const successors = [...meanings.value?.values() ?? []].filter(({ device }) => !settingsOf(device).name);
    catalog.inheritedNames = new Map(successors.map(meaning => [meaning.device, meaning.device_name]));
    catalog.devices = collectDevices(ids);
  }
  return catalog.devices;
}

/** @param {string[]} ids Devices that exist, even if they have no readings. */
function collectDevices(ids) {
  /** @type {Map<string, Reading[]>} */
  const byID = new Map(ids.map(id => [id, []]));
  for (const reading of latest.value?.values() ?? []) if (!isCommandLog(reading)) appendTo(byID, reading.device, reading);
  for (const id of "(alarms) (health) (unrouted) (unattributed)".split(" ")) byID.delete(id);
  return [...byID].flatMap(([id, readings]) => {
    const owners = [...new Set(readings.map(reading => reading.gateway))];
    if (owners.length < 2) return [makeDevice(id, "", readings)];
    return owners.map(owner => makeDevice(id, owner, readings.filter(reading => reading.gateway === owner)));
  }).sort((one, other) => compareNames(one.name, other.name));
}

/** @param {Reading} reading */
const isCommandLog = reading => reading.metric === "command" && typeof reading.value === "string";

/** @param {string} id @param {string} gateway @param {Reading[]} readings @returns {Device} */
function makeDevice(id, gateway, readings) {
  const settings = settingsOf(id), name = nameOf(id) + (gateway && ` on ${gateway}`);
  /** @param {Reading} reading */
  const rank = reading => meaningOf(reading)?.rank ?? readings.length;
  readings.sort((one, other) => rank(one) - rank(other));
  const words = readings.map(reading => `${reading.metric} ${labelOf(reading, settings)} ${reading.gateway}`);
  return { id, gateway, name, settings, readings, searchText: [id, name, settings.group, ...words].join(" ").toLowerCase() };
}

/**
 * Each word must occur, in any order.
 * @param {string} filter
 * @returns {(text: string) => boolean}
 */
function matcher(filter) {
  const words = filter.toLowerCase().split(/[\s/·]+/);
  return text => words.every(word => text.includes(word));
}

/** @param {Device} device */
const lastHeard = device => device.readings.reduce((newest, reading) => Math.max(newest, reading.t), 0);
/**
 * A device is hidden until it reports again.
 * @param {Device} device
 */
const isHidden = device => device.settings.hidden_t > lastHeard(device);

/**
 * Values about the sensor itself say nothing about how often it measures.
 * @param {Reading} reading
 */
const isDiagnostic = reading => meaningOf(reading)?.role === "diagnostic";

/**
 * Contacts, relays and held values report only changes, so their silence means nothing.
 * @param {Reading} reading
 */
const isPeriodic = reading => typeof reading.value === "number" && meanings.value != null && !isDiagnostic(reading)
  && (meaningOf(reading)?.max_hold_s ?? 0) * SECOND <= DAY;

/**
 * The gateway has ended its values, or the broker retains its last will, and the device has not been heard since.
 * @param {Device} device
 */
function isOffline({ id, readings }) {
  /** @param {Reading} reading */
  const isPresence = ({ metric }) => ["online", "availability"].includes(metric) || id === "bridge" && metric === "state";
  const signs = readings.filter(each => isPresence(each) ? each.value === true && each.state !== "offline" : isPeriodic(each) && each.state === "current");
  const ends = readings.filter(each => each.state === "offline" || isPresence(each) && each.value === false);
  return ends.some(end => !signs.some(sign => sign.t > (end.ended_t ?? end.t)));
}

/**
 * A series of the site depends on no gateway, although the site may have the name of its first board.
 * @param {Reading} reading
 */
function isFromDeadGateway(reading) {
  if (reading.site) return false;
  return model.status?.peers.some(peer => peer.name === reading.gateway && !["alive", "suspect"].includes(peer.state)) ?? false;
}

/**
 * Whether a value may no longer be true.
 * @param {Reading} reading
 */
const isStale = reading => model.lostAt > 0 || reading.state !== "current";

/** @param {string} subject @param {string} code */
const hasCondition = (subject, code) => model.status?.conditions.some(found => found.subject === subject && found.code === code) ?? false;

/** @param {Device} device */
function isSilent(device) {
  if (hasCondition(device.id, "device-stale") || isOffline(device)) return true;
  return device.readings.some(({ state }) => state === "silent") && device.readings.filter(isPeriodic).every(({ state }) => state !== "current");
}

/**
 * The battery of a solar plant is a main value, and may be empty each morning.
 * @param {Device} device
 */
const hasLowBattery = device => device.readings.some(reading => reading.metric === "battery_low" && reading.value === true
  || isDiagnostic(reading) && /batt/i.test(reading.metric) && reading.unit === "%" && Number(reading.value) <= 15);

/**
 * What is wrong with a device, in a few words; empty if nothing is.
 * @param {Device} device
 */
function troubleOf(device) {
  if (hasCondition(device.id, "device-unreadable") || hasCondition(device.id, "device-rejected")) return "Messages unreadable";
  if (device.readings.some(isFromDeadGateway)) return "Its gateway is down";
  if (isOffline(device)) return "Offline";
  if (isSilent(device)) return device.readings.length ? `Silent for ${duration(now() - lastHeard(device))}` : "Silent";
  if (device.readings.some(reading => reading.quality === "bad")) return "Reports a bad value";
  if (hasLowBattery(device)) return "Battery low";
  const overdue = device.readings.find(reading => reading.interval_ms != null && tariffsOf(reading).every(({ state }) => state === "overdue"));
  return overdue ? `${labelOf(overdue, device.settings)} is ${duration(now() - overdue.t)} old` : "";
}

/** @param {string} name DEVICE/METRIC as rules write it. Both parts may contain slashes, and " on GATEWAY" may follow. */
function findReading(name) {
  for (const reading of latest.value?.values() ?? []) {
    if (!name.startsWith(reading.device)) continue;
    const series = `${reading.device}/${reading.metric}`;
    if (name === series || name === `${series} on ${reading.gateway}`) return reading;
  }
  return undefined;
}
