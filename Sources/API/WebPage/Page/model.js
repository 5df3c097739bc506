// What the page knows of the site. Views read it, and `render` shows it.

const model = {
  /** @type {Session | null} */
  session: null,
  /** The gateway wants a token, and the browser has no valid one. */
  isSignedOut: false,
  /** Why the token of a link was not used. */
  signInError: "",
  /** When the connection was lost; 0 while it works. */
  lostAt: 0,
  lossReason: "",
  /** The gateway's clock minus the browser's. */
  clockOffset: 0,
  /** @type {Status | null} */
  status: null,
};

/** By the gateway's clock, as a phone's may be wrong. */
const now = () => Date.now() + model.clockOffset;
const mayControl = () => model.session?.role === "control";

/** @param {{device: string, metric: string, unit?: string}} series @param {string | null | undefined} gateway */
const seriesKey = ({ device, metric, unit }, gateway) => [device, metric, unit, gateway].join("\n");
const TREND_LENGTH = 24;
/** For what the stream of events keeps current, or seldom changes. A page may be open on a metered link. */
const RARELY = 10 * MINUTE;

/** @returns {Promise<Map<string, Reading>>} */
async function loadLatest() {
  const startedAt = performance.now();
  // Trends double the size of the answer, so the first view does not wait for them.
  const hasTrends = latest.value != null;
  if (!hasTrends) latest.expire(SECOND / 10);
  /** @type {Reading[]} */
  const readings = await getJSON(`v1/latest?history=${hasTrends ? TREND_LENGTH : 1}`);
  // A driver declares a new series within a few seconds.
  if (meanings.value && readings.some(reading => !["(alarms)", "(health)"].includes(reading.device) && !reading.retained && !meaningOf(reading))) meanings.expire(2 * SECOND);
  return new Map(readings.map(reading => {
    const key = seriesKey(reading, reading.gateway), known = latest.value?.get(key);
    const isOvertaken = known && (known.receivedAt ?? 0) > startedAt && known.t > reading.t;
    return [key, isOvertaken ? known : reading];
  }));
}

/**
 * Applies an event of the stream.
 * @param {Reading[]} readings
 */
function updateLatest(readings) {
  for (const reading of readings) {
    // Events name the gateway that has stored a reading, also if the series has the name of the site.
    const known = latest.value?.get(seriesKey(reading, reading.gateway)) ?? latest.value?.get(seriesKey(reading, site.value?.name));
    if (!known) {
      latest.expire(SECOND + (latest.value?.size ?? 0));
    } else if (known.log === reading.log && known.offset === reading.offset) {
      Object.assign(known, { quality: reading.quality, state: reading.state, ended_t: reading.ended_t });
    } else if (known.log === reading.log ? Number(reading.offset) > Number(known.offset) : reading.t >= known.t) {
      const history = typeof reading.value === "string" ? [] : [...known.history ?? [], +reading.value].slice(-TREND_LENGTH);
      Object.assign(known, reading, { gateway: known.gateway, history, ended_t: reading.ended_t, retained: false, receivedAt: performance.now() });
    }
  }
}

/** @returns {Promise<Rules>} */
const loadRules = () => getJSON("v1/rules");

/** @param {string} buckets Their names, one on each line. @returns {Promise<Entry[]>} */
async function loadEntries(buckets) {
  const entries = [];
  for (const bucket of buckets.split("\n").filter(Boolean)) {
    for (const entry of await getJSON("v1/state/" + encodeURIComponent(bucket))) entries.push({ ...entry, bucket });
  }
  return entries;
}

/**
 * The stream keeps the values current. Reloading brings their intervals.
 * @type {Resource<Map<string, Reading>>}
 */
const latest = new Resource("the values", () => 5 * MINUTE + 100 * (latest.value?.size ?? 0), loadLatest);
/**
 * The gateway's catalogue, by device and metric. A new series makes it load again.
 * @type {Resource<Map<string, Meaning>>}
 */
const meanings = new Resource("the series catalogue", RARELY, async () => {
  /** @type {Meaning[]} */
  const entries = await getJSON("v1/catalogue");
  return new Map(entries.map(entry => [meaningKey(entry), entry]));
});
/** @param {{device: string, metric: string}} series */
const meaningKey = ({ device, metric }) => `${device}\n${metric}`;
/** @param {{device: string, metric: string}} series */
const meaningOf = series => meanings.value?.get(meaningKey(series));
/** @type {Resource<Alarms>} */
const alarms = new Resource("the alarms", RARELY, () => getJSON("v1/alarms"));
/**
 * The values of its rules grow old. Reloading them also keeps the connection open.
 * @type {Resource<Relay[]>}
 */
const relays = new Resource("the relays", 50 * SECOND, async () => (await getJSON("v1/relays")).relays);
/** @type {Resource<Record<string, string>>} */
const sharedSettings = new Resource("the names of devices", RARELY, () => getJSON("v1/page"));
/** @type {Resource<Rules>} */
const rules = new Resource("the rules", RARELY, loadRules);
/** @type {Resource<Site>} */
const site = new Resource("the site", () => route.name === "gateways" ? 15 * SECOND : RARELY, () => getJSON("v1/site"));
/** @type {Resource<Entry[]>} */
const setpoints = new Resource("the setpoints", RARELY, loadEntries);
/**
 * The key is a gateway, or empty for this one.
 * @type {Resource<DeviceCounts[]>}
 */
const deviceCounts = new Resource("the list of devices", () => route.name === "overview" ? RARELY : 10 * SECOND + 20 * (deviceCounts.value?.length ?? 0),
  gateway => getJSON("v1/devices?" + query({ gateway })));
/** @type {Resource<Gateway[]>} */
const gateways = new Resource("the gateways", () => route.name === "gateways" ? 15 * SECOND : RARELY, () => getJSON("v1/gateways"));
