// Each view has `show`, which makes its elements from the model, and may have `load` for what the stream lacks.

const sentence = text => text[0].toUpperCase() + text.slice(1);

// What needs attention, most urgent first: [class, what, what to do].
function problems({ status, failure }) {
  if (failure) {
    return [["bad", `This gateway does not answer: ${failure}`, "What you see is its last known state. Try the page of another gateway."]];
  }
  const all = status.conditions.map(({ code, severity, text, remedy, since_t }) => [
    severity === "failed" || code === "alarm-active" ? "bad" : "warn", sentence(text),
    `${sentence(remedy)}${remedy.endsWith("?") ? "" : "."} Since ${moment(since_t)}.`,
  ]);
  return [...all.filter(([style]) => style === "bad"), ...all.filter(([style]) => style !== "bad")];
}

function verdict(model) {
  if (model.needsToken) return ["dim", "Signed out"];
  if (model.failure) return ["bad", "No connection"];
  if (!model.status) return ["dim", "Connecting…"];
  const all = problems(model);
  return all.length ? [all[0][0], all.length === 1 ? "1 thing needs attention" : `${all.length} things need attention`] : ["good", "All is well"];
}

const tokenForm = label => form("token", "Sign in", field(label, "token", { type: "password", autocomplete: "current-password", required: "" }));
const result = model => element("p", { id: "result", role: "status" }, model.result);
const flattened = (node, parent = "") => (node.children ?? []).flatMap(child =>
  [{ ...child, path: parent + child.id }, ...flattened(child, `${parent}${child.id}/`)]);

const views = {
  overview: {
    show(model) {
      const { status } = model, [style, text] = verdict(model);
      const peers = status.peers.filter(peer => peer.state !== "left");
      return [
        element("h1", { class: style }, text),
        element("ul", {}, problems(model).slice(0, ROWS).map(([style, what, remedy]) =>
          element("li", {}, detailed(element("strong", { class: style }, what), remedy)))),
        figures({
          "Gateways running": `${peers.filter(peer => peer.state === "alive").length + 1} of ${peers.length + 1}`,
          "Readings stored": number(status.ledger.stored),
          "Waiting for upload": number(sum(status.uploads.map(upload => upload.pending))),
          "Lost before upload": number(sum(status.uploads.map(upload => sum(upload.evicted) + upload.damaged + upload.refused))),
        }),
        note(`Readings of ${status.gateway}, which has run for ${duration(status.uptime_s)}. Covey ${status.version}.`),
        !status.ledger.received && note("No readings yet: Devices shows which are silent, and sudo covey init finds sensors."),
        !status.uploads.length && note("Readings stay on this site: add an [[upload]] to the configuration to send them on."),
      ];
    },
  },

  gateways: {
    show({ status }) {
      const own = { name: status.gateway, node: status.node, address: "this gateway", state: "alive", since_s: status.uptime_s };
      return [
        heading("Gateways", 1),
        table("Gateways", ["Gateway", "State", "For", "Readings on this disk", "Awaited by an upload"], [own, ...status.peers], gateway => [
          detailed(gateway.name, gateway.address), badge(gateway.state), duration(gateway.since_s),
          number(status.holdings[gateway.node]?.readings), number(status.holdings[gateway.node]?.pending),
        ]),
        heading("Replication"),
        status.covey ? figures({
          "Copies wanted": status.covey.copies_wanted, "Readings being copied": number(status.covey.under_replicated.readings),
          "Readings with too few copies": number(status.covey.lacking_gateways),
        }) : note("This gateway is alone. With a [cluster], others keep copies of its readings."),
      ];
    },
  },

  devices: {
    isLive: true,
    load: () => json("v1/devices"),
    show({ latest, loaded, parameters }) {
      const filter = parameters.filter ?? "", matches = text => text.toLowerCase().includes(filter.toLowerCase());
      const readings = latest && [...latest].filter(([key]) => matches(key)).sort(([one], [other]) => one < other ? -1 : 1);
      return [
        heading("Devices", 1),
        form("filter", "Filter", field("Device, metric or gateway", "filter", { type: "search", value: filter })),
        table("Current values", ["Series", "Value", "Trend", "Age", "Gateway"], readings, ([, reading]) => [
          element("a", { href: "#series?" + query({ device: reading.device, metric: reading.metric, unit: reading.unit ?? "", gateway: reading.gateway }) },
            `${reading.device} / ${reading.metric}`),
          detailed(amount(reading.value, reading.unit), reading.quality !== "good" && reading.quality), sparkline(reading.history),
          duration((Date.now() - reading.t) / 1000), reading.gateway,
        ], "No readings."),
        heading("Devices of this gateway"),
        table("Devices", ["Device", "State", "Driver", "Stored", "Not stored"], loaded?.filter(device => matches(device.id)), device => [
          detailed(device.id, device.last_error), badge(device.state), device.driver, number(device.stored),
          reasons({ ...device.rejected, ...device.dropped }),
        ]),
      ];
    },
  },

  series: {
    async load({ device, metric, gateway, hours = 1, from, to }) {
      const until = to ? +new Date(to) : Date.now(), since = from ? +new Date(from) : Math.round(until - hours * 36e5);
      const text = await (await request("v1/series?" + query({ device, metric, since, until, ...gateway && { gateway } }))).text();
      const lines = text.split("\n").filter(Boolean).map(line => JSON.parse(line));
      return { since, until, steps: lines.filter(line => line.count), notes: lines.map(line => line.note ?? line.error).filter(Boolean) };
    },
    // A new step is due after this time.
    pause: ({ hours = 1, to }) => to ? Infinity : hours * 12_000,
    show({ loaded, parameters: { from = "", to = "", ...series } }) {
      const chart = loaded?.steps.length && plot(loaded.steps, loaded.since, loaded.until, series.unit);
      const ranges = { "3 min": 0.05, "1 hour": 1, "1 day": 24, "1 week": 168, "30 days": 720 };
      return [
        heading(`${series.device} / ${series.metric}`, 1),
        element("nav", { "aria-label": "Time range" }, Object.entries(ranges).map(([name, hours]) =>
          element("a", { href: "#series?" + query({ ...series, hours }), ...!to && hours === +(series.hours ?? 1) && { "aria-current": "true" } }, name))),
        element("figure", {}, chart ? [
          element("small", {}, amount(chart.high, series.unit)), chart.image, element("small", {}, amount(chart.low, series.unit)),
          element("figcaption", {}, [loaded.since, loaded.until].map(time => element("span", {}, moment(time)))),
        ] : loaded ? "No numbers in this range." : "Loading…"),
        form("filter", "Show", [["From", "from", from], ["To", "to", to]].map(([label, name, value]) =>
          field(label, name, { type: "datetime-local", required: "", value }))),
        loaded?.notes.map(note),
      ];
    },
  },

  uploads: {
    show: ({ status: { uploads, ledger } }) => [
      heading("Uploads", 1),
      table("Uploads", ["Upload", "State", "Uploaded", "Waiting", "Lost"], uploads, upload => [
        detailed(upload.name, upload.last_error), badge(upload.state), number(upload.uploaded), number(upload.pending),
        reasons({ ...upload.evicted, ...upload.refused && { refused: upload.refused }, ...upload.damaged && { damaged: upload.damaged } }) || "0",
      ], "No upload is configured."),
      heading("Readings"),
      figures({
        Received: number(ledger.received), Stored: number(ledger.stored), Duplicates: number(ledger.duplicate),
        Rejected: detailed(number(sum(ledger.rejected)), reasons(ledger.rejected)), Dropped: detailed(number(sum(ledger.dropped)), reasons(ledger.dropped)),
      }),
    ],
  },

  system: {
    load: async () => flattened((await json("v1/status")).tree).sort((one, other) => other.restarts - one.restarts),
    show: ({ status: { ring, brokers }, loaded }) => [
      heading("System", 1), heading("Card"),
      figures({
        "Ring used by backlog": detailed(`${ring.pending_percent} %`, "in whole segments"), "Written in all": megabytes(ring.wear.bytes),
        "Written per day": megabytes(ring.wear.bytes_per_day), "Damaged readings": number(ring.lost),
        "Expected life": ring.wear.card_years == null ? detailed("–", "needs card_endurance") : amount(ring.wear.card_years, "years"),
      }),
      heading("Brokers"),
      table("Brokers", ["Broker", "State", "Messages"], brokers, broker => [detailed(broker.name, broker.error), badge(broker.state), number(broker.received)]),
      heading("Supervision"),
      table("Supervision", ["Part", "State", "Restarts"], loaded, part => [detailed(part.path, part.last_failure), badge(part.state), part.restarts]),
    ],
  },

  control: {
    load: async () => (await Promise.all((await json("v1/state")).map(async ({ name, available }) =>
      (available ? await json("v1/state/" + name) : []).map(entry => ({ bucket: name, ...entry }))))).flat(),
    show: model => [
      heading("Control", 1), tokenForm("Control token"), result(model), heading("Commands"),
      form("command", "Send", field("Device", "device", { required: "" }), field("Verb, such as on or off", "verb", { required: "" }), field("Argument", "argument")),
      heading("Shared state"),
      form("state", "Set", field("Bucket", "bucket", { required: "", value: model.status.state[0]?.name ?? "" }), field("Key", "key", { required: "" }), field("Value", "value")),
      table("Shared state", ["Key", "Value", "Bucket"], model.loaded, entry => [entry.key, String(entry.value), entry.bucket], "No values."),
    ],
  },
};
