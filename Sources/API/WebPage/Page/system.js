// The views for whoever looks after the gateways: uploads, the system, and commands and shared state by name.

/** @type {Resource<(Part & {path: string})[]>} */
const supervisedParts = new Resource("the components", 15 * SECOND,
  async () => flattened((await getJSON("v1/status")).tree).sort((one, other) => other.restarts - one.restarts));
/** @type {Resource<Entry[]>} */
const sharedState = new Resource("the shared state", 5 * SECOND, loadEntries);

/** @param {Part} node @returns {(Part & {path: string})[]} */
function flattened(node, parent = "") {
  return (node.children ?? []).flatMap(child => [{ ...child, path: parent + child.id }, ...flattened(child, `${parent}${child.id}/`)]);
}

/** @param {Status} status */
function moreView(status) {
  const entries = [
    ["limits", "Limits and times", "Adjust alarms and controls, or add an alarm"], ["notifiers", "Notifications", "Get them on this phone, and test them"],
    ["setup", "Set-up", "Add or change alarms, relays, controls and uploads"],
    ["report", "Monthly report", "Extremes, gaps, consumption and alarms, to print"],
    ["devices", "All devices", "Problems first, with rejected messages"], ["uploads", "Uploads", "What was uploaded, and what is waiting"],
    ["system", "System", "The SD card, brokers and components of this gateway"], ["control", "Commands and shared state", "Any command or key, by its name"],
  ];
  return [
    heading("More", 1),
    element("ul.rows.menu", {}, entries.map(([name, title, detail]) =>
      element("li", {}, element("a", { href: VIEWS.has(name) ? "#" + name : name }, element("span", {}, detailed(title, detail)), icon("later"))))),
    accountSection(), note(`Covey ${status.version} on ${status.gateway}, running for ${duration(status.uptime_s * SECOND)}.`),
  ];
}

/** @param {Status} status */
function uploadsView({ uploads, ledger, gateway }) {
  return [
    heading("Uploads", 1),
    table("Uploads", ["Upload", "State", "Uploaded", "Waiting", "Refused or lost"], uploads, upload => [
      detailed(upload.name, upload.last_error), stateBadge(upload.state === "ok" ? "running" : upload.state), number(upload.uploaded), number(upload.pending),
      reasonsText({ ...upload.evicted, refused: upload.refused, damaged: upload.damaged }) || "0",
    ], "Readings stay on this site. An [[upload]] in the configuration sends them on."),
    heading(`Readings of ${gateway}`),
    figures({
      "Received": number(ledger.received), "Stored": number(ledger.stored), "Duplicates": number(ledger.duplicate),
      "Rejected": detailed(number(total(ledger.rejected)), reasonsText(ledger.rejected)),
      "Left out": detailed(number(total(ledger.dropped)), reasonsText(ledger.dropped)),
    }),
  ];
}

/** @param {Status} status */
function copiesSection({ covey, holdings, uploads, peers, gateway, node }) {
  const columns = ["From", "Readings on this card", ...uploads.length ? ["Not uploaded yet"] : []];
  return covey && [
    heading("Copies"),
    figures({
      "Copies wanted": covey.copies_wanted, "Readings being copied": number(covey.under_replicated.readings),
      "Readings with too few copies": number(covey.lacking_gateways),
    }),
    table("Copies", columns, [{ name: gateway, node, address: "this gateway" }, ...peers], ({ name, node, address }) =>
      [detailed(name, address), number(holdings[node]?.readings), number(holdings[node]?.pending)].slice(0, columns.length), "", "copies"),
  ];
}

/** @param {Status} status */
function systemView(status) {
  const { ring, brokers } = status;
  /** @param {number | undefined} bytes */
  const megabytes = bytes => bytes == null ? "–" : amount(Math.round(bytes / 1e5) / 10, "MB");
  return [
    heading(`System of ${status.gateway}`, 1), heading("SD card"),
    figures({
      "Filled by waiting uploads": amount(ring.pending_percent, "%"), "Total written": megabytes(ring.wear.bytes),
      "Written per day": ring.wear.bytes_per_day == null ? detailed("–", "It is too early to say.") : megabytes(ring.wear.bytes_per_day),
      "Damaged readings": number(ring.lost),
      "Expected life": ring.wear.card_years == null ? detailed("–", "The card's endurance is not set.") : amount(ring.wear.card_years, "years"),
    }),
    copiesSection(status), heading("Brokers"),
    table("Brokers", ["Broker", "State", "Messages"], brokers,
      broker => [detailed(broker.name, broker.error && (broker.state === "connected" ? "Earlier: " : "") + broker.error), stateBadge(broker.state),
        number(broker.received)], "None.", "brokers"),
    heading("Components"),
    table("Components", ["Component", "State", "Restarts"], supervisedParts.read(), part => [detailed(part.path, part.last_failure), stateBadge(part.state), part.restarts]),
  ];
}

/** @param {Record<string, string>} values */
function writeEntry({ bucket, key, value }) {
  const write = () => perform("state", async () => {
    await putState(bucket, key, value);
    sharedState.expire();
    return `${key} is set.`;
  });
  if (value.trim()) write();
  else openSheet(`Make ${key} empty?`, () => [note("A control that takes a limit from this key stops working."), button("Make it empty", write)]);
}

/** @param {Status} status */
function controlView({ state }) {
  const buckets = state.filter(bucket => bucket.available).map(bucket => bucket.name), required = true;
  return [
    heading("Commands and shared state", 1), !mayControl() && accountSection(), heading("Send a command"),
    form("command", ({ device, verb, argument }) => whenAllowed(() => perform("command", () => command(device, verb, argument))),
      field("Device", "device", { required, list: "commanded" }), suggestions("commanded", rules.read()?.commands ?? []),
      field("Command, such as on or off", "verb", { required }), field("Argument", "argument"),
      element("button", {}, pendingActions.has("command") ? "Sending…" : "Send")),
    heading("Shared state"),
    form("state", values => whenAllowed(() => writeEntry(values)),
      field("Bucket", "bucket", { required, list: "buckets", value: buckets.find(name => name !== "commands") }), suggestions("buckets", buckets),
      field("Key", "key", { required }), field("Value", "value"), element("button", {}, "Set")),
    table("Shared state", ["Key", "Value", "Bucket"], sharedState.read(buckets.join("\n")), entry => [entry.key, String(entry.value), entry.bucket], "No values."),
  ];
}
