// Plain words for the metrics and the flags of devices.

const ON_OR_OFF = ["Off", "On"];
/**
 * For false and true, by the last part of a metric. Only those whose meaning is certain from their name.
 * @type {Map<string, string[]>}
 */
const FLAG_WORDS = new Map(Object.entries({
  state: ON_OR_OFF, level: ON_OR_OFF, power: ON_OR_OFF, output: ON_OR_OFF, switched: ON_OR_OFF,
  // The contact of zigbee2mqtt is true while the magnet is near.
  contact: ["Open", "Closed"], open: ["Closed", "Open"], water_leak: ["Dry", "Wet"], occupancy: ["Nobody", "Detected"],
  online: ["Offline", "Online"], availability: ["Offline", "Online"],
}));

/** By the metric without its component or its sensor's model. */
const METRIC_WORDS = new Map(Object.entries({
  "co2": "CO₂", "ph": "pH", "ec": "EC", "rssi": "RSSI", "uv": "UV", "linkquality": "Signal", "contact": "Door", "open": "State",
  "occupancy": "Motion", "local_temperature": "Temperature", "current_heating_setpoint": "Setpoint", "occupied_heating_setpoint": "Setpoint",
  "apower": "Power", "act_power": "Power", "aprt_power": "Apparent power", "pf": "Power factor", "freq": "Frequency", "output": "State",
  "aenergy.total": "Energy", "ret_aenergy.total": "Energy returned", "total_act_power": "Total power", "total_aprt_power": "Total apparent power",
  "total_act": "Total energy", "total_act_ret": "Total energy returned", "total_act_energy": "Energy", "total_act_ret_energy": "Energy returned",
  "tC": "Temperature", "tF": "Temperature in °F", "rh": "Humidity", "battery.percent": "Battery", "battery.V": "Battery voltage",
  "temperature.tC": "Circuit temperature", "current_pos": "Position",
  "ENERGY.Total": "Energy", "ENERGY.Today": "Energy today", "ENERGY.Yesterday": "Energy yesterday", "ENERGY.Factor": "Power factor",
}));

/** @param {{metric: string, unit?: string}} series @param {Reading["value"]} value */
function valueText({ metric, unit }, value) {
  if (typeof value === "boolean") return (FLAG_WORDS.get(metric.toLowerCase().replace(/.*\./, "")) ?? ["No", "Yes"])[+value];
  return typeof value === "number" ? amount(value, unit) : value;
}

/**
 * The whole metric with spaces.
 * @param {string} metric
 */
const spacedMetric = metric => capitalized(metric.replace(/_|\.(?=[A-Za-z])/g, " "));

/**
 * `em:0.a_act_power` of a Shelly is "Power A", and `AM2301.DewPoint` of Tasmota is "Dew point".
 * @param {string} metric
 * @returns {string}
 */
function plainMetric(metric) {
  const known = METRIC_WORDS.get(metric);
  if (known) return known;
  const [, channel, phase, rest] = /^[a-z]+\d?:(\d+)\.(?:([abcn])_)?(.+)$/.exec(metric) ?? [];
  // Shelly counts its channels from 0, and those of an add-on from 100.
  if (rest) return [plainMetric(rest), phase?.toUpperCase(), +channel && +channel % 100 + 1].filter(Boolean).join(" ");
  const [, measure] = /^[A-Z][A-Z\d-]+\.([A-Z][a-z][A-Za-z]*)$/.exec(metric) ?? [];
  return spacedMetric(measure?.replace(/(?!^)[A-Z]/g, letter => " " + letter.toLowerCase()) ?? metric);
}

/**
 * The labels of one device. Metrics that would get the same one keep their whole names.
 * @param {string[]} metrics
 */
function plainLabels(metrics) {
  /** @type {Map<string, string[]>} */
  const byLabel = new Map();
  for (const metric of new Set(metrics)) appendTo(byLabel, plainMetric(metric), metric);
  return new Map([...byLabel].flatMap(([label, alike]) => alike.map(metric => [metric, alike.length > 1 ? spacedMetric(metric) : label])));
}
