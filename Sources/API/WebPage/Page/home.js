// The first screen: the verdict, what needs attention, and each place with its chart and a card for each device.

const CARDS_PER_PAGE = 60;
/** A place with more cards gets the whole width of a desktop. Smaller ones stand side by side. */
const CARDS_OF_SMALL_PLACE = 4;
/** @type {[RegExp, Icon][]} By the quantity or the name of a card's first value. */
const DEVICE_ICONS = [[/temperature/, "thermometer"], [/humidity|moisture|water|level/, "drop"], [/power|energy/, "bolt"], [/door/, "door"]];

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
  const isOld = (period ? tariffsOf(reading) : [reading]).every(isStale) || isSilent(device), isAlarming = hasAlarm(reading), tone = isAlarming ? "alarming" : "";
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
  const age = !relay && (shown.length ? ago(lastHeard(device)) : "No readings yet");
  const subject = shown[0] && `${meaningOf(shown[0])?.quantity} ${labelOf(shown[0])}`.toLowerCase();
  const symbol = relay ? "power" : DEVICE_ICONS.find(([pattern]) => pattern.test(subject))?.[1] ?? "gauge";
  return element(`article.card.device.${controls.length ? "wide" : ""}.${relay?.reported === "on" && !model.lostAt ? "running" : ""}`, { "data-key": device.id + "\n" + device.gateway },
    heading(element("a", { href: deviceLink(device) }, icon(symbol), device.name), 3),
    relay && relaySwitch(device, relay), controls.map(controlSummary),
    shown.map((reading, index) => valueLink(device, reading, !relay && index === 0, valueOnCard(reading, today))),
    (trouble || age) && element("footer", {}, trouble ? badge("warn", trouble) : element("span", {}, age),
      rest > 0 && element("a", { href: deviceLink(device) }, `${rest} more`)));
}

/**
 * Favourites come first, and devices without a place last. A favourite is in its place only while that place is chosen.
 * @param {Device[]} devices
 * @param {Content} summary It follows the first section.
 */
function cardSections(devices, summary) {
  const chosen = parameter("group"), filter = parameter("filter"), matches = matcher(filter);
  const hasSections = devices.some(({ settings }) => settings.group || settings.favourite);
  // A relay with a control stands next to the chart of its place, and other relays follow the sensors.
  const switched = new Set(relays.value?.map(relay => relay.device));
  /** @param {Device} device */
  const rank = ({ id }) => switched.has(id) ? controlsOf(id).length ? -1 : 1 : 0;
  /** @param {Device[]} members @param {boolean} areFavourites */
  const listed = (members, areFavourites) => members.filter(({ settings, searchText }) => (settings.favourite && !chosen) === areFavourites && matches(searchText))
    .sort((one, other) => rank(one) - rank(other));
  const places = placesOf(devices);
  const sections = [
    { title: "Favourites", members: listed(devices, true), subject: undefined },
    ...places.filter(({ name }) => !chosen || name === chosen).map(({ name, members, subject }) =>
      ({ title: name || (hasSections ? "Other devices" : "Devices"), members: listed(members, false), subject: filter ? undefined : subject })),
  ];
  const { shown, pager } = paged(sections.flatMap(({ members }) => members), CARDS_PER_PAGE), onPage = new Set(shown);
  // A site with one page of cards asks for all its meters and charts, so that a search needs no request.
  const isPaged = devices.length > CARDS_PER_PAGE;
  const today = readMeterTotals(todaysUse, (isPaged ? shown : devices).flatMap(cardValues).filter(isMeter), periodRange("day", now()));
  const visible = sections.map(section => ({ ...section, cards: section.members.filter(device => onPage.has(device)) }))
    // A place whose devices are all favourites still has its chart.
    .filter(({ cards, members, subject }) => cards.length || subject && !members.length && onPage.has(sections[0].members[0]));
  const chartOf = readGlances((isPaged || places.length > MOST_GLANCES ? visible : places).flatMap(({ subject }) => subject ?? []));
  const [first, ...others] = visible.map(({ title, cards, subject }) =>
    element(`section.place.${cards.length > CARDS_OF_SMALL_PLACE ? "large" : ""}`, { "data-key": title }, heading(title),
      element("div.cards", {}, subject && chartOf(subject), cards.map(device => deviceCard(device, today)))));
  return element("div.sections", {}, first ?? note("No device matches."), summary, others, pager);
}

/** @param {Device[]} devices */
function groupChips(devices) {
  const groups = [...new Set(devices.map(device => device.settings.group))].filter(Boolean).sort(compareNames);
  return groups.length > 0 && element("div.chips", { role: "group", "aria-label": "Places" }, ["", ...groups].map(group =>
    button(group || "All", () => replaceParameters({ group, page: null }), { "aria-pressed": String(group === parameter("group")), "data-key": group })));
}

/** The most urgent things. A phone shows two, or three without an alarm's buttons, so that its first screen has room for a card. */
function homeNotices() {
  const active = activeAlarms(), others = problems(), missed = missedAlarms(), room = isNarrow() && active.length ? 2 : 3;
  // A fault has its line beside any number of alarms, as it may be their cause.
  const shownAlarms = active.slice(0, room - Math.min(1, others.length)), shownOthers = others.slice(0, room - shownAlarms.length);
  const count = active.length + others.length, rest = count - shownAlarms.length - shownOthers.length;
  return [
    ...shownAlarms.map(alarmItem), ...shownOthers.map(problemItem), rest > 0 && element("a.more", { href: "#alarms" }, `Show ${number(rest)} more`),
    missed.length > 0 && missedItem(missed, count + missed.length > room),
  ].filter(Boolean);
}

/**
 * The bridge of zigbee2mqtt is of interest only while it fails, unless somebody has given it a place.
 * @param {Device} device
 */
const hasCard = device => !isHidden(device) && (!isBridge(device.id) || device.settings.group || device.settings.favourite || troubleOf(device));

function homeView() {
  const { tone, text } = verdict(), urgent = homeNotices();
  const isReady = latest.value && [sharedSettings, meanings, rules, relays].every(resource => resource.value || resource.error);
  // It adds the devices that have never reported, which need not delay the first view.
  if (isReady) deviceCounts.read();
  const devices = allDevices().filter(hasCard);
  const summary = isReady && !parameter("filter") && !parameter("group") && morningCard(devices), isSummaryLater = isNarrow() && urgent.length > 0;
  return [
    model.lostAt ? element("h1.verdict.dim", {}, icon("dim"), "Last known state") : element(`h1.verdict.${tone}`, {}, icon(tone), text),
    element("section.notices", { "aria-label": "Needs attention" }, urgent), !isSummaryLater && summary,
    !isReady ? note("Loading…") : devices.length ? [
      element("div.finder.home", {}, filterField(`Search ${counted(devices.length, "device")}`), groupChips(devices)), cardSections(devices, isSummaryLater && summary),
    ] : element("section.card.welcome", {}, heading("No readings yet"),
      element("p", {}, "Sensors appear here with their first message. ", element("code", {}, "sudo covey init"), " on the gateway finds them."),
      element("a", { href: link("device", { id: "(unrouted)" }) }, "Show unrouted messages")),
  ];
}
