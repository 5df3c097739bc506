// The first screen: the verdict, what needs attention, and a card for each device.

const CARDS_PER_PAGE = 60;
/** More would push the values off a phone's screen. */
const ITEMS_ON_HOME = 3;

/** @type {Resource<API.Chart>} */
const todaysUse = new Resource("today's consumption", 2 * MINUTE, path => loadChart(path));

/** @param {Device} device */
const deviceLink = device => link("device", { id: device.id, gateway: device.gateway });

/** @param {Reading} reading */
function sparkline({ history = [], value }) {
  const low = Math.min(...history), span = Math.max(...history) - low;
  const points = typeof value !== "number" || history.length < 3 ? []
    : history.map((value, index) => `${(index / (history.length - 1) * 100).toFixed(1)} ${span ? (19 - (value - low) / span * 18).toFixed(1) : 10}`);
  return element("svg.trend", { viewBox: "0 0 100 20", preserveAspectRatio: "none", "aria-hidden": "true" },
    points.length > 0 && element("path", { d: "M" + points.join("L") }));
}

/** @param {Reading} reading */
const hasAlarm = ({ device, metric }) => alarms.value?.alarms.some(alarm => alarm.series === `${device}/${metric}`) ?? false;

/** @typedef {{label?: string, text?: string, period?: Period}} ShownValue It replaces the label and the latest value of a reading. */

/** @param {Device} device @param {Reading} reading @param {boolean} isHeadline @param {ShownValue} shown */
function valueLink(device, reading, isHeadline, { label = labelOf(reading, device.settings), text = displayText(reading), period } = {}) {
  const isOld = isStale(reading) || isSilent(device), isAlarming = hasAlarm(reading), tone = isAlarming ? "alarming" : "";
  const attributes = {
    href: period ? meterLink(reading, { period }) : chartLink(reading, { period }), "data-key": reading.metric + reading.unit,
    "aria-label": `${device.name}, ${label}: ${text}${isOld ? ", not current" : ""}${isAlarming ? ", alarm" : ""}`,
  };
  return element(`a.${isHeadline ? "headline" : "reading"}.${isOld ? "stale" : tone}`, attributes,
    element("span.label", {}, label), element(`span.value.${text.length > 9 ? "long" : ""}`, {}, text), isHeadline && !period && sparkline(reading));
}

/**
 * The values that people have chosen, or else the main values of the catalogue.
 * @param {Device} device
 */
function cardValues(device) {
  const chosen = device.readings.filter(reading => device.settings.shown.includes(reading.metric));
  if (chosen.length) return chosen;
  const main = device.readings.filter(reading => meaningOf(reading)?.is_main);
  // The switch shows the state of a relay.
  if (relayOf(device)) return main.filter(reading => typeof reading.value !== "boolean");
  return main.length ? main : device.readings.slice(0, 1);
}

/** @param {Reading} reading */
const isMeter = reading => meaningOf(reading)?.is_meter;

/**
 * A meter shows today's use, or its reading if that use is not known.
 * @param {Reading} reading
 * @param {Map<Reading, API.ChartTrace> | null} today
 * @returns {ShownValue}
 */
function valueOnCard(reading, today) {
  const trace = today?.get(reading), { total, unit } = trace ?? {};
  if (!isMeter(reading) || today && total == null) return { text: displayText(reading, roughly) };
  const label = meaningOf(reading)?.total_label ?? labelOf(reading);
  return { label: label.replace(/( today)?$/i, " today") + gapRemark(trace), text: total == null ? "…" : amount(roughly(total), unit), period: "day" };
}

/** @param {Device} device @param {Map<Reading, API.ChartTrace> | null} today */
function deviceCard(device, today) {
  const relay = relayOf(device), trouble = model.lostAt ? "" : troubleOf(device), controls = relay ? controlsOf(device.id) : [];
  const shown = [...new Set([...cardValues(device), ...device.readings.filter(hasAlarm)])].filter(isFirstTariff);
  const rest = device.readings.filter(reading => !shown.includes(reading) && (!relay || reading.metric !== "switched")).length;
  const age = shown.length ? (shown.some(isPeriodic) ? "" : "Reported ") + ago(lastHeard(device)) : !relay && "No readings yet";
  return element(`article.card.device.${controls.length ? "wide" : ""}`, { "data-key": device.id + "\n" + device.gateway },
    heading(element("a", { href: deviceLink(device) }, device.name), 3),
    relay && relaySwitch(device, relay), relay && controls.map(control => controlForm(control, relay)),
    shown.map((reading, index) => valueLink(device, reading, !relay && index === 0, valueOnCard(reading, today))),
    (trouble || age) && element("footer", {}, trouble ? badge("warn", trouble) : element("span", {}, age),
      rest > 0 && element("a", { href: deviceLink(device) }, `${rest} more`)));
}

/**
 * Favourites come first, and devices without a group last. A favourite is in its group only while that group is chosen.
 * @param {Device[]} devices
 */
function cardSections(devices) {
  const chosen = parameter("group"), matches = matcher(parameter("filter"));
  const hasSections = devices.some(({ settings }) => settings.group || settings.favourite);
  /** @type {Map<string, Device[]>} */
  const groups = new Map();
  const favourites = [], others = [];
  // Relays follow the sensors, and wide cards come last, where they leave no holes.
  const switched = new Set(relays.value?.map(relay => relay.device));
  /** @param {Device} device */
  const rank = ({ id }) => switched.has(id) ? 1 + +(controlsOf(id).length > 0) : 0;
  for (const device of [...devices].sort((one, other) => rank(one) - rank(other))) {
    const { group, favourite } = device.settings;
    if (chosen && group !== chosen || !matches(device.searchText)) continue;
    if (favourite && !chosen) favourites.push(device);
    else if (group) appendTo(groups, group, device);
    else others.push(device);
  }
  /** @type {[string, Device[]][]} */
  const sections = [
    ["Favourites", favourites], ...[...groups].sort(([one], [other]) => compareNames(one, other)), [hasSections ? "Other devices" : "Devices", others],
  ];
  const { shown, pager } = paged(sections.flatMap(([, members]) => members), CARDS_PER_PAGE), onPage = new Set(shown);
  // A site with one page of cards asks for all its meters, so that a search needs no request.
  const meters = (devices.length > CARDS_PER_PAGE ? shown : devices).flatMap(cardValues).filter(isMeter);
  const today = readMeterTotals(todaysUse, meters, periodRange("day", now()));
  return element("div.sections", {}, sections.map(([title, members]) => {
    const cards = members.filter(device => onPage.has(device)).map(device => deviceCard(device, today));
    return cards.length > 0 && element("section", { "data-key": title }, heading(title), element("div.cards", {}, cards));
  }), !shown.length && note("No device matches."), pager);
}

/** @param {Device[]} devices */
function groupChips(devices) {
  const groups = [...new Set(devices.map(device => device.settings.group))].filter(Boolean).sort(compareNames);
  return groups.length > 0 && element("div.chips", { role: "group", "aria-label": "Groups" }, ["", ...groups].map(group =>
    button(group || "All", () => replaceParameters({ group, page: null }), { "aria-pressed": String(group === parameter("group")), "data-key": group })));
}

function homeView() {
  const { tone, text } = verdict(), active = activeAlarms(), others = problems();
  const shownAlarms = active.slice(0, ITEMS_ON_HOME), shownOthers = others.slice(0, Math.max(1, ITEMS_ON_HOME - active.length));
  const rest = active.length + others.length - shownAlarms.length - shownOthers.length;
  const isReady = latest.value && [sharedSettings, meanings].every(resource => resource.value || resource.error);
  // It adds the devices that have never reported, which need not delay the first view.
  if (isReady) deviceCounts.read();
  const devices = allDevices().filter(device => !isHidden(device));
  return [
    model.lostAt ? element("h1.verdict.dim", {}, icon("dim"), "Last known state") : element(`h1.verdict.${tone}`, {}, icon(tone), text),
    element("section.stack", { "aria-label": "Needs attention" }, shownAlarms.map(alarmItem), shownOthers.map(problemItem),
      rest > 0 && element("a.more", { href: "#alarms" }, `Show ${number(rest)} more`), missedAlarms()),
    isReady && !parameter("filter") && !parameter("group") && morningCard(devices),
    !isReady ? note("Loading…") : devices.length ? [
      element("div.finder", {}, filterField(`Search ${counted(devices.length, "device")}`), groupChips(devices)), cardSections(devices),
    ] : element("section.card.welcome", {}, heading("No readings yet"),
      element("p", {}, "Sensors appear here with their first message. ", element("code", {}, "sudo covey init"), " on the gateway finds them."),
      element("a", { href: link("device", { id: "(unrouted)" }) }, "Show unrouted messages")),
  ];
}
