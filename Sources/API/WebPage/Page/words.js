// Numbers, times and names as people read them. Numbers follow the browser's locale, and times its time zone.

const SECOND = 1000, MINUTE = 60 * SECOND, HOUR = 60 * MINUTE, DAY = 24 * HOUR;
// The page is in English, so the names of days and months are too.
const DATE_LOCALE = navigator.language.startsWith("en") ? navigator.language : "en-GB";
const TIME_ZONE = Intl.DateTimeFormat().resolvedOptions().timeZone;
const wholeNumbers = new Intl.NumberFormat(undefined, { maximumFractionDigits: 0 });
const fractions = new Intl.NumberFormat(undefined, { maximumSignificantDigits: 6 });
/** Sorts soil-2 before soil-10. */
const compareNames = new Intl.Collator(undefined, { numeric: true }).compare;

/** @param {Intl.DateTimeFormatOptions} options @returns {(time: number) => string} */
function timeFormat(options) {
  /** @type {Intl.DateTimeFormat | undefined} */
  let format;
  return time => (format ??= new Intl.DateTimeFormat(DATE_LOCALE, options)).format(time);
}

const clockTime = timeFormat({ timeStyle: "short" });
const exactTime = timeFormat({ timeStyle: "medium" });
const weekday = timeFormat({ weekday: "long" });
const shortWeekday = timeFormat({ weekday: "short" });
const dayOfMonth = timeFormat({ day: "numeric", month: "short" });
const shortMonth = timeFormat({ month: "short" });
const monthAndYear = timeFormat({ month: "long", year: "numeric" });
const yearOf = timeFormat({ year: "numeric" });
/** @param {number} time */
const shortDate = time => `${shortWeekday(time)} ${dayOfMonth(time)}`;
/** @param {number} time */
const dateAndTime = time => `${shortDate(time)}, ${clockTime(time)}`;
/**
 * Leaves the date out if it is today's.
 * @param {number} time
 */
const moment = time => atHour(time, 0) === atHour(now(), 0) ? clockTime(time) : dateAndTime(time);

/**
 * The start of a local hour, on the day of `time` or some days later.
 * @param {number} time
 * @param {number} hour
 */
function atHour(time, hour, days = 0) {
  const date = new Date(time);
  return +new Date(date.getFullYear(), date.getMonth(), date.getDate() + days, hour);
}

/**
 * Such as 2026-03-01T18:30:00, in local time.
 * @param {number} time
 */
const localISO = time => new Date(time - new Date(time).getTimezoneOffset() * MINUTE).toISOString().slice(0, 19);

/** @param {number} milliseconds */
function duration(milliseconds) {
  if (milliseconds >= 2 * DAY) return `${Math.floor(milliseconds / DAY)} days`;
  if (milliseconds >= 2 * HOUR) return `${Math.floor(milliseconds / HOUR)} h`;
  if (milliseconds >= MINUTE) return `${Math.floor(milliseconds / MINUTE)} min`;
  return `${Math.max(0, Math.floor(milliseconds / SECOND))} s`;
}

/**
 * Exact to the minute: 3 h 20 min.
 * @param {number} seconds
 */
function runTime(seconds) {
  const minutes = Math.round(seconds / 60), hours = Math.floor(minutes / 60);
  if (!hours) return seconds ? duration(seconds * SECOND) : "0 min";
  return `${number(hours)} h${minutes % 60 ? ` ${minutes % 60} min` : ""}`;
}

/** @param {number} time */
const ago = time => time > now() + MINUTE ? "dated in the future" : `${duration(now() - time)} ago`;
/** @param {number | null | undefined} value */
const number = value => value == null ? "–" : (Math.abs(value) >= 1e5 ? wholeNumbers : fractions).format(value + 0);
/** @param {number} count @param {string} noun */
const counted = (count, noun) => `${number(count)} ${noun}${count === 1 ? "" : "s"}`;
/** @param {string | null} [unit] */
const unitSuffix = unit => unit ? "\u00a0" + unit : "";
/** @param {number | null | undefined} value @param {string | null} [unit] */
const amount = (value, unit) => number(value) + unitSuffix(unit);
/**
 * Sums and converted values have more decimals than were measured. This keeps a litre of a cubic metre.
 * @param {number} value
 */
const rounded = value => +(Math.abs(value) < 0.01 ? value.toPrecision(3) : value.toFixed(3));
/**
 * The digits that people read at a glance: 2,101 or 21.37 or 0.261.
 * @param {number} value
 */
const roughly = value => Math.abs(value) < 1000 ? rounded(+value.toPrecision(4)) : Math.round(value);
/**
 * A meter's use has up to three decimals however large it is, as in the report.
 * @param {number} value
 * @param {string | null} [unit]
 */
const useText = (value, unit) => rounded(value).toLocaleString(undefined, { maximumFractionDigits: 6 }) + unitSuffix(unit);
/** @param {Counts} counts */
const total = counts => Object.values(counts).reduce((sum, count) => sum + count, 0);
/** @param {string} text */
const capitalized = text => text.charAt(0).toUpperCase() + text.slice(1);
/** @param {string} text */
const sentence = text => capitalized(text) + (/[.?!]$/.test(text) ? "" : ".");
/** @param {unknown} error */
const messageOf = error => error instanceof Error ? error.message : String(error);

/** @param {string} rule The name of an alarm or a control. */
const plainRule = rule => capitalized(rule.replace(/[-_]/g, " "));

/** Why a reading was not stored or uploaded. Other codes are shown with spaces for their hyphens. */
const REASONS = new Map(Object.entries({
  "malformed": "unreadable", "invalid-utf8": "not text", "too-deep": "nested too deeply", "wrong-type": "wrong value type",
  "missing-path": "value missing", "read-failed": "sensor reported a failure", "bad-name": "unusable name",
  "unknown-topic": "no device for this topic", "no-birth": "sender not announced yet", "retained": "old retained message",
  "deadband": "changed too little", "min-interval": "too soon after the last", "quota": "over the rate limit",
  "repeated": "stored already", "credential": "looks like a password", "mailbox-full": "arrived too fast", "ring-full": "card full",
}));

/** @param {Counts} counts */
const reasonsText = counts => Object.entries(counts).filter(([, count]) => count)
  .map(([code, count]) => `${REASONS.get(code) ?? code.replaceAll("-", " ")} (${number(count)})`).join(", ");

/**
 * As the gateway's patterns: one for DEVICE/METRIC, or for the device alone.
 * @param {string} glob
 * @param {{device: string, metric: string}} series
 */
function globMatches(glob, { device, metric }) {
  const source = glob.replace(/[\\^$.+()[\]{}|]/g, "\\$&").replaceAll("?", ".").replace(/\*+/g, ".*");
  const pattern = new RegExp(`^${source}$`, "su");
  return pattern.test(`${device}/${metric}`) || pattern.test(device);
}

/**
 * The narrowest pattern that matches a name, as patterns have no escapes.
 * @param {string} name
 */
const globOf = name => name.replaceAll("*", "?");
