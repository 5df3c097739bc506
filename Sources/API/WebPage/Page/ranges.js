// The time range of a chart: how the address states it, and how people choose it.

/** @typedef {{since: number, until: number, step: number, isLive: boolean}} TimeRange `until` is excluded. */

const RECENT_RANGES = { "1 hour": 1, "24 hours": 24, "7 days": 168, "30 days": 720 };
const COUNTER_RANGES = { "24 hours": 24, "7 days": 168, "30 days": 720, "1 year": 8760 };
const NIGHT_BEGINS = 18, NIGHT_ENDS = 8;
const SHORTEST_RANGE = MINUTE, LONGEST_RANGE = 3660 * DAY, MOST_STEPS = 400;
const ROUND_LENGTHS = [
  ...[1, 2, 5, 15, 30].map(count => count * SECOND), ...[1, 2, 5, 15, 30].map(count => count * MINUTE),
  ...[1, 2, 3, 6, 12].map(count => count * HOUR), ...[1, 2, 7, 14, 28, 91, 364, 1820].map(count => count * DAY),
];
const NO_RANGE = { hours: null, since: null, until: null, from: null, to: null };

/** @param {number} least */
const roundLength = least => ROUND_LENGTHS.find(length => length >= least) ?? least;

/**
 * The address has `hours` up to now, `since` and `until` in Unix milliseconds, or `from` and `to` in local time.
 * @returns {TimeRange | null} Null if the range is empty or unreadable.
 */
function chosenRange() {
  /** @param {string} unix @param {string} local */
  const time = (unix, local) => parameter(unix) ? Math.round(+parameter(unix)) : parameter(local) ? +new Date(parameter(local)) : null;
  const end = time("until", "to"), until = end ?? Math.round(now());
  const since = time("since", "from") ?? Math.round(until - +(parameter("hours") || 24) * HOUR);
  if (!(since >= 0 && since < until && until - since <= 3 * LONGEST_RANGE && until < 1e14)) return null;
  const step = roundLength((until - since) / MOST_STEPS);
  // Steps at round times keep the line still while the range moves on.
  return { since: end == null ? since - since % step : since, until, step, isLive: end == null };
}

/** @param {number} since @param {number} until */
function showRange(since, until) {
  const span = Math.max(SHORTEST_RANGE, Math.min(LONGEST_RANGE, until - since)), end = Math.round((since + until + span) / 2);
  location.hash = changedLink(end > now() && since < now() - span / 10 && until - since !== DAY
    ? { ...NO_RANGE, hours: +(span / HOUR).toPrecision(3) } : { ...NO_RANGE, since: Math.max(0, Math.round(end - span)), until: end });
}

/**
 * Zooms around the cursor, or else keeps a live range live.
 * @param {TimeRange} range
 * @param {number} factor
 */
function zoom({ since, until, isLive }, factor) {
  const centre = cursorIn({ since, until }) ?? (isLive ? until : (since + until) / 2);
  if (centre === until) location.hash = changedLink({ ...NO_RANGE, hours: +Math.max(1 / 60, Math.min(87_600, (until - since) * factor / HOUR)).toPrecision(3) });
  else showRange(centre - (centre - since) * factor, centre + (until - centre) * factor);
}

/** @param {number} day Any time on it. @param {boolean} isNight A night belongs to the day on which it begins. */
const dayRange = (day, isNight) => isNight ? { since: atHour(day, NIGHT_BEGINS), until: atHour(day, NIGHT_ENDS, 1) }
  : { since: atHour(day, 0), until: atHour(day, 0, 1) };

/** @param {{since: number, until: number}} range @returns {"day" | "night" | undefined} */
function calendarKind({ since, until }) {
  return /** @type {const} */ (["day", "night"]).find(kind => {
    const whole = dayRange(since, kind === "night");
    return whole.since === since && whole.until === until;
  });
}

/**
 * A night is followed by the next night.
 * @param {TimeRange} range
 * @param {1 | -1} direction
 */
function shift(range, direction) {
  const kind = calendarKind(range), span = (range.until - range.since) * direction;
  if (direction > 0 && range.until >= now()) return;
  if (kind) location.hash = changedLink({ ...NO_RANGE, ...dayRange(atHour(range.since, 12, direction), kind === "night") });
  else showRange(range.since + span, range.until + span);
}

/** @param {TimeRange} range */
function rangeText(range) {
  const { since, until, isLive } = range, kind = calendarKind(range);
  if (kind === "day") return `${weekday(since)}, ${dayOfMonth(since)}`;
  if (kind === "night") return `${weekday(since)} night, ${dayOfMonth(since)}`;
  const year = new Date(since).getFullYear() === new Date(now()).getFullYear() ? "" : `${new Date(since).getFullYear()}: `;
  return `${year}${dateAndTime(since)} – ${isLive ? "now" : atHour(since, 0) === atHour(until, 0) ? clockTime(until) : dateAndTime(until)}`;
}

/** @param {TimeRange | null} range */
function chooseRange(range) {
  /** @param {number} day @param {boolean} isNight */
  const dayButton = (day, isNight) => {
    const chosen = dayRange(day, isNight);
    return element("a.button", {
      href: changedLink({ ...NO_RANGE, ...chosen }), onclick: closeSheet, hidden: chosen.since > now(), "aria-label": weekday(day) + (isNight ? " night" : ", whole day"),
    }, isNight ? "Night" : "Day");
  };
  /** @param {Record<string, string>} values */
  const submit = ({ from, to }) => {
    if (from < to) location.hash = changedLink({ ...NO_RANGE, since: +new Date(from), until: +new Date(to) });
    else showInSheet("“From” must be before “To”.");
  };
  // Seven nights, so that each weekday's last one is there.
  const days = Array.from({ length: now() < atHour(now(), NIGHT_BEGINS) ? 8 : 7 }, (_, index) => atHour(now(), 12, -index));
  const { since, until } = range ?? { since: now() - DAY, until: now() };
  openSheet("Choose a day or a night", () => [
    element("ul.days", {}, days.map((day, index) =>
      element("li", {}, element("span", {}, ["Today", "Yesterday"][index] ?? weekday(day), " ", element("small", {}, dayOfMonth(day))), dayButton(day, false), dayButton(day, true)))),
    note(`A night is from ${clockTime(atHour(now(), NIGHT_BEGINS))} to ${clockTime(atHour(now(), NIGHT_ENDS))} on the next day.`),
    form("range", submit, field("From", "from", { type: "datetime-local", required: true, value: localISO(since).slice(0, 16) }),
      field("To", "to", { type: "datetime-local", required: true, value: localISO(until).slice(0, 16) }), element("button", {}, "Show")),
  ]);
}

/** @param {TimeRange | null} range */
function rangeChips(range) {
  return element("div.chips.ranges", { role: "group", "aria-label": "Time range" },
    Object.entries(chosenSeries().some(isCounter) ? COUNTER_RANGES : RECENT_RANGES).map(([label, hours]) => element("a", {
      href: changedLink({ ...NO_RANGE, hours }), "aria-label": label, "aria-current": range?.isLive && hours === +(parameter("hours") || 24) && "true",
    }, label.replace(/ hours?/, " h").replace(" days", " d").replace(" year", " y"))),
    button("Day or night…", () => chooseRange(range), { "aria-current": range && !range.isLive && "true" }));
}
