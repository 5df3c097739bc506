// The list of all devices with their faults, and the page of one device with its raw messages.

/**
 * The key is a query. Null means that the gateway does not have the device.
 * @type {Resource<{list: RawMessage[] | null}>}
 */
const rawMessages = new Resource("the messages", 3 * SECOND, key => getJSON("v1/messages?" + key).then(list => ({ list }), error => {
  if (error.status !== 404) throw error;
  return { list: null };
}));

/** @type {Resource<{device: string, t: number, successor: string | null}[]>} */
const retiredDevices = new Resource("the retired devices", MINUTE, () => getJSON("v1/retired"));

/**
 * Offers the living gateways, as each one counts and keeps only the messages that it has processed.
 * @param {string} chosen
 */
function gatewayChips(chosen) {
  const names = livingGateways();
  return names.length > 1 && element("div.chips", { role: "group", "aria-label": "Gateway" }, element("span", {}, "As seen by"),
    names.map(name => button(name, () => replaceParameters({ at: name }), { "aria-pressed": String(name === chosen), "data-key": name })));
}

function livingGateways() {
  const { status } = model;
  return status ? [status.gateway, ...status.peers.filter(peer => peer.state === "alive").map(peer => peer.name)].sort(compareNames) : [];
}

/**
 * The gateway to ask: the chosen one, or else the first living one of `preferred`, or else this one.
 * @param {(string | undefined)[]} preferred
 */
function askedGateway(...preferred) {
  const living = livingGateways(), name = [parameter("at"), ...preferred].find(name => name && living.includes(name)) ?? model.status?.gateway ?? "";
  return { name, argument: name === model.status?.gateway ? "" : name };
}

/** @param {Device} device @param {DeviceCounts | undefined} counts */
function faultOf(device, counts) {
  if (isHidden(device)) return "";
  const state = counts && !["running", "finished"].includes(counts.state) ? counts.state : "";
  return troubleOf(device) || (state === "stale" ? "Silent" : plainRule(state)) || (counts && total(counts.rejected) ? "Partly rejected" : "");
}

function devicesView() {
  const asked = askedGateway(), matches = matcher(parameter("filter"));
  const counts = new Map(deviceCounts.read(asked.argument)?.map(device => [device.id, device]));
  const rows = allDevices().filter(device => matches(device.searchText)).map(device => ({ device, fault: faultOf(device, counts.get(device.id)) }));
  rows.sort((one, other) => +!one.fault - +!other.fault);
  return [
    heading("All devices", 1), element("div.finder", {}, filterField("Search devices"), gatewayChips(asked.name)),
    table("Devices", ["Device", "State", "Values", "Last reading", "Not stored"], latest.value && rows, ({ device, fault }) => {
      const own = counts.get(device.id), hasReadings = device.readings.length > 0;
      return [
        detailed(element("a", { href: deviceLink(device), "data-key": device.id }, device.name), device.settings.name && device.id),
        fault ? badge("warn", fault) : isHidden(device) ? badge("dim", "Hidden") : hasReadings ? badge("good", "Reporting") : badge("dim", "No readings"),
        device.readings.slice(0, 3).map(reading => valueLink(device, reading, false)),
        hasReadings && ago(lastHeard(device)), own && detailed(reasonsText({ ...own.rejected, ...own.dropped }), own.last_error),
      ];
    }, "No device matches."),
    retiredSection(),
    element("p", {}, element("a", { href: link("device", { id: "(unrouted)", at: asked.name }) }, "Unrouted messages")),
  ];
}

/** @param {RawMessage} message */
function messageItem(message) {
  const rejected = reasonsText(message.rejected), dropped = reasonsText(message.dropped);
  return element("li.message", { "data-key": message.number },
    element("small", {}, `${shortDate(message.t)}, ${exactTime(message.t)} · ${message.topic} · ${counted(message.bytes, "byte")}`,
      message.retained && " · retained", message.payload_hex != null && " · hexadecimal"),
    element("pre", { tabindex: 0 }, message.payload ?? message.payload_hex),
    element("div.actions", {}, (message.stored > 0 || !rejected && !dropped) && badge(message.stored ? "good" : "dim", `${counted(message.stored, "value")} stored`),
      rejected && badge("bad", "Rejected: " + rejected), dropped && badge("dim", "Left out: " + dropped)),
    message.errors.map(error => element("p.error", {}, error)));
}

/** @param {string} id @param {Device | undefined} device */
function messagesSection(id, device) {
  const newest = device?.readings.find(reading => reading.t === lastHeard(device));
  const storedBy = model.status?.peers.find(peer => peer.node === newest?.node)?.name;
  const asked = askedGateway(parameter("gateway"), storedBy, device && relayOf(device)?.gateway);
  const counts = deviceCounts.read(asked.argument)?.find(device => device.id === id);
  const messages = rawMessages.read(query({ device: id, gateway: asked.argument }));
  return element("section", { "data-key": "messages" }, heading("Last messages"), gatewayChips(asked.name),
    counts && note(`${asked.name} has stored ${counted(counts.stored, "reading")} (driver ${counts.driver}, ${counts.state}).`,
      total(counts.rejected) > 0 && ` Rejected: ${reasonsText(counts.rejected)}.`, total(counts.dropped) > 0 && ` Left out: ${reasonsText(counts.dropped)}.`,
      counts.last_error && ` Last error: ${counts.last_error}`, counts.taken_by && ` ${counts.taken_by} processes its messages.`),
    messages?.list?.length ? element("ul.rows", {}, [...messages.list].sort((one, other) => other.number - one.number).map(messageItem))
      : note(messages ? `${asked.name} has received no messages since it started. New ones appear here.` : "Loading…"));
}

/** @param {Device} device */
function editDevice(device) {
  const { id, settings } = device, readings = device.readings.slice(0, 24);
  const onCard = cardValues(device);
  /** @param {Record<string, string>} values */
  const hasChoice = values => readings.some(reading => onCard.includes(reading) !== Boolean(values["show " + reading.metric]));
  /** @param {Record<string, string>} values */
  const save = values => perform("edit", async () => {
    const labels = { ...settings.labels, ...Object.fromEntries(readings.map(({ metric }) => [metric, values["label " + metric].trim()])) };
    await saveSettings(id, {
      shown: hasChoice(values) ? readings.map(({ metric }) => metric).filter(metric => values["show " + metric]) : settings.shown,
      name: values.name.trim(), group: values.group.trim(), labels: Object.fromEntries(Object.entries(labels).filter(([, label]) => label)),
    });
    return "Saved for everyone on this site.";
  });
  const text = { maxlength: 80, autocapitalize: "sentences" };
  openSheet(`Edit ${device.name}`, () => form("edit", save,
    field("Name", "name", { ...text, value: settings.name, placeholder: id }),
    field("Place", "group", { ...text, value: settings.group, list: "groups", placeholder: "such as a house or a room" }),
    suggestions("groups", new Set(allDevices().map(device => device.settings.group).filter(Boolean))),
    readings.map(reading => element("div.pair", {},
      field(`Name of the value ${reading.metric}`, "label " + reading.metric, {
        ...text, placeholder: usualLabel(reading), value: labelOf(reading) === usualLabel(reading) ? "" : labelOf(reading),
      }),
      element("label.option", {}, element("input", {
        type: "checkbox", name: "show " + reading.metric, checked: onCard.includes(reading), "aria-label": `Show ${labelOf(reading)} on Home`,
      }), "On Home"))),
    element("button.primary", {}, "Save")));
}

/** @param {string} id @param {"PUT" | "DELETE"} method @param {string} result @param {string} [successor] */
const changeRetirement = (id, method, result, successor) => perform("retire", async () => {
  const { notes = [] } = await getJSON(`v1/retired/${encodeURIComponent(id)}?${query({ successor })}`, { method });
  for (const resource of [latest, meanings, deviceCounts, retiredDevices]) resource.expire();
  if (method === "PUT") location.hash = successor ? link("device", { id: successor }) : "#overview";
  return [result, ...notes.map(sentence)].join(" ");
});

/** @param {Device} device */
function chooseRetirement({ id, name }) {
  const others = allDevices().filter(other => other.id !== id).map(other => [other.id, other.name]);
  openSheet(`Retire or replace ${name}`, () => [
    note("A retired device leaves Home, and its alarms end. Its readings stay. You can restore it under More, All devices."),
    button("Retire it", () => changeRetirement(id, "PUT", `${name} is retired.`)),
    others.length > 0 && [
      note("A new device that takes its place also gets its name, its history and its alarms. It must have reported once."),
      form("replace", ({ successor }) => successor ? changeRetirement(id, "PUT", `${name} is replaced.`, successor) : showInSheet("Choose the new device."),
        choice("New device", "successor", [["", "Choose…"], ...others]), element("button", {}, "Replace it")),
    ],
  ]);
}

function retiredSection() {
  const list = retiredDevices.read() ?? [];
  return list.length > 0 && element("section", {}, heading("Retired"), element("ul.rows", {}, list.map(({ device, t, successor }) =>
    element("li", { "data-key": device },
      element("span", {}, detailed(nameOf(device), (successor ? `replaced by ${successor} on ` : "since ") + shortDate(t))),
      button("Restore", () => whenAllowed(() => changeRetirement(device, "DELETE", `${nameOf(device)} is in service again.`)),
        { "aria-label": `Restore ${nameOf(device)}` })))));
}

/** @param {Device} device */
function deviceActions(device) {
  const { favourite } = device.settings;
  /** @param {Partial<DeviceSettings>} changes @param {string} result */
  const change = (changes, result) => whenAllowed(() => perform("edit", () => saveSettings(device.id, changes).then(() => result)));
  return element("div.actions", {},
    button([icon("star"), "Favourite"], () => change({ favourite: !favourite }, favourite ? "Removed from the favourites." : "Added to the favourites."),
      { "aria-pressed": String(favourite) }),
    button("Name and values…", () => whenAllowed(() => editDevice(device))),
    button("Retire or replace…", () => whenAllowed(() => chooseRetirement(device))),
    isHidden(device) ? button("Show on Home", () => change({ hidden_t: 0 }, "It is shown on Home again."))
      : (troubleOf(device) || !device.readings.some(isPeriodic) && !relayOf(device))
      && button("Hide", () => change({ hidden_t: Math.round(now()) }, "It is hidden until it reports again.")));
}

/** @param {Reading} reading */
function readingDetail(reading) {
  if (reading.ended_t) return `${ago(reading.t)} · no value since ${moment(reading.ended_t)}`;
  const remark = reading.retained ? "retained by the broker" : reading.quality !== "good" && reading.quality.replaceAll("-", " ");
  return [ago(reading.t), remark].filter(Boolean).join(" · ");
}

function deviceView() {
  const id = parameter("id"), namesakes = allDevices().filter(device => device.id === id);
  const device = namesakes.find(device => device.gateway === parameter("gateway")) ?? namesakes[0];
  if (!device) return [heading(id === "(unrouted)" ? "Unrouted messages" : id, 1), messagesSection(id, undefined)];
  const relay = relayOf(device), trouble = !model.lostAt && troubleOf(device), { shown, pager } = paged(device.readings, 48);
  return [
    heading(device.name, 1), note([device.settings.group, device.settings.name && id].filter(Boolean).join(" · "), " ", trouble && badge("warn", trouble)),
    deviceActions(device),
    element("div.cards", {},
      relay && element("article.card.device.wide", { "data-key": "relay" }, relaySwitch(device, relay), controlsOf(id).map(controlSummary),
        element("footer", {}, element("a", { href: link("series", { device: id, metric: "command", hours: 168 }) }, "Past commands"))),
      shown.map(reading => element("article.card.device", { "data-key": "value " + reading.metric + reading.unit },
        valueLink(device, reading, true), element("footer", {}, readingDetail(reading))))),
    pager, messagesSection(id, device),
  ];
}
