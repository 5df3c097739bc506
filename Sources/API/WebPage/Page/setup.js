// The set-up: a checklist from the sensors to an upload. Only the page at /setup has this file.

/** The token of the set-up link stays in this tab. The link's other token signs the browser in as usual. */
const setupToken = (() => {
  const key = STORAGE_PREFIX + "setup", linked = new URLSearchParams(location.hash.slice(1)).get("setup");
  try {
    if (linked) sessionStorage.setItem(key, linked);
    return sessionStorage.getItem(key) ?? "";
  } catch {
    return linked ?? "";
  }
})();
let isSetupRefused = false;
// Another link in the same tab changes only the fragment.
addEventListener("hashchange", () => /[#&]setup=/.test(location.hash) && location.reload());

/** @returns {Promise<API.Setup>} */
async function loadSetup() {
  try {
    return await getJSON("v1/setup", { token: setupToken });
  } catch (error) {
    isSetupRefused = error instanceof RequestError && [401, 403].includes(error.status);
    throw error;
  }
}

/** It is polled, so that a relay appears soon after it was first switched. */
const setup = new Resource("the set-up", 15 * SECOND, loadSetup);

/** @param {string} section @param {string} name */
const entryPath = (section, name) => `${section}/${encodeURIComponent(name)}`;

/** @param {string} path @param {Members} members @param {RequestInit} options */
async function changeSetup(path, members, options) {
  setup.set(await getJSON(`v1/setup/${path}?${query(members)}`, { ...options, token: setupToken, signal: timeLimit(MINUTE) }));
  for (const resource of [rules, relays, notifierList]) resource.expire();
}

/** @param {SetupEntry} entry */
function confirmRemoval({ section, name }) {
  const title = section === "device" ? nameOf(name) : plainRule(name);
  const remove = () => perform("setup", async () => {
    await changeSetup(entryPath(section, name), { version: setup.value?.version }, { method: "DELETE" });
    return `${title} is removed.`;
  });
  openSheet(`Remove ${title}?`, () => [note(STEPS.find(step => step.section === section)?.removal), button("Remove it", remove)]);
}

/**
 * Tries a notifier or an upload, and shows the result.
 * @param {string} section
 * @param {string} name
 */
function openTest(section, name) {
  /** @type {{failure: string | null} | null} */
  let result = null;
  const test = async () => {
    result = null;
    render();
    const answer = section === "notify" ? post("v1/notify/test", { name }).then(([first]) => first)
      : getJSON(`v1/setup/${entryPath(section, name)}/test`, { method: "POST", token: setupToken });
    result = await answer.catch(error => ({ failure: messageOf(error) }));
    render();
  };
  const change = () => openEntry(setup.value?.entries.find(entry => entry.section === section && entry.name === name));
  openSheet(`Test of ${plainRule(name)}`, () => {
    if (!result) return note("Testing…");
    if (result.failure) return [element("p.error", {}, sentence(result.failure)), element("div.choices", {}, button("Change it", change), button("Test again", test))];
    const subscription = notifierList.read()?.find(notifier => notifier.name === name)?.subscription;
    return [
      section === "upload" ? element("p", {}, "The test has passed, and the readings are on their way.")
        : [subscription && subscriptionHelp(subscription), element("p", {}, `${subscription ? "Then tap “Test again”." : "A test message was sent."} Has it arrived?`)],
      element("div.choices", {}, button("Test again", test), button(section === "upload" ? "Done" : "It has arrived", closeSheet, { class: "primary" })),
    ];
  });
  test();
}

/** @param {SetupEntry} [entry] */
function openEntry(entry) {
  const described = setup.value?.forms.find(({ id }) => id === entry?.form);
  if (described) openForm(described, entry);
}

/**
 * @typedef {{section: string, title: string, purpose: string, removal: string, obstacle?: () => string | false}} SetupStep
 * @type {SetupStep[]}
 */
const STEPS = [
  { section: "notify", title: "Phone", purpose: "Where alarms and faults go.", removal: "It will get no more alarms or faults." },
  {
    section: "alarm", title: "Alarms", purpose: "A sensor with an alarm is also reported if it fails.", removal: "It will no longer send notifications.",
    obstacle: () => !allDevices().length && "An alarm needs a sensor.",
  },
  {
    section: "device", title: "Relays", purpose: "The Tasmota, Shelly and Zigbee relays that Covey may switch.", removal: "Covey will no longer switch it.",
    obstacle: () => !setup.value?.heard_relays.length && "To add a relay, connect it as you would a sensor, and switch it once with its button or app. "
      + "ESPHome, a Shelly of Gen 1, and a relay with calibrated values need sudo covey edit.",
  },
  {
    section: "control", title: "Controls", purpose: "A control switches a relay, as a thermostat does.", removal: "Its relay goes to its safe state, unless another rule or an override holds it.",
    obstacle: () => !relays.value?.length && "A control needs a relay.",
  },
  { section: "upload", title: "Uploads", purpose: "Optional. The gateway keeps the readings either way.", removal: "It will get no more readings." },
];

/**
 * What an entry does, in a line.
 * @param {SetupEntry} entry
 */
function entrySummary({ section, name, form, values, obstacle }) {
  const described = setup.value?.forms.find(({ id }) => id === form);
  if (!described) return `Change it with sudo covey edit, as ${obstacle}.`;
  if (section === "device") return "Can be switched on Home";
  if (section === "upload") return [described.title, model.status?.uploads.find(upload => upload.name === name)?.state].filter(Boolean).join(" · ");
  if (section === "notify") return described.title;
  const reading = usableReadings(described).find(one => seriesValue(described, one) === values.series);
  return described.fields.filter(({ key, input, need }) => values[key] && input !== "name" && need !== "advanced").map(({ key, input, label }) => {
    if (input === "series") return reading ? titleOf(reading) : values[key];
    if (input === "relay") return nameOf(values[key]);
    return `${label.toLowerCase().replace(/^alarm /, "")} ${input === "number" ? amount(Number(values[key]), reading?.unit) : values[key]}`;
  }).join(", ");
}

/** @param {string} title @param {Content} detail @param {(() => void) | false} change */
const stepRow = (title, detail, change) => element("li", { "data-key": title }, element("span", {}, detailed(title, detail)),
  change && button("Change…", change, { "aria-label": `Change ${title}` }));

/** @param {number} place @param {string} title @param {boolean} isDone @param {Content[]} content */
const stepCard = (place, title, isDone, ...content) => element("section.card.step", { "data-key": title },
  element("div.title", {}, heading(`${place}. ${title}`), isDone && badge("good", "Done")), content);

function sensorsStep() {
  const devices = allDevices().filter(device => device.readings.some(reading => !isDiagnostic(reading))), { shown, pager } = paged(devices, 20);
  /** @param {Device} device */
  const values = device => device.readings.filter(reading => meaningOf(reading)?.is_main).map(reading => displayText(reading)).join(" · ");
  return stepCard(1, "Sensors", devices.length > 0,
    note("Each device appears with its first message. ", element("code", {}, "sudo covey init --sensors"), " prints what to enter in it."),
    devices.length > 0 && element("ul.rows", {}, shown.map(device => stepRow(device.name, values(device), () => editDevice(device)))), pager);
}

/** @param {SetupStep} step @param {number} index */
function entriesStep({ section, title, purpose, obstacle }, index) {
  const entries = setup.value?.entries.filter(entry => entry.section === section) ?? [], missing = obstacle?.();
  const forms = setup.value?.forms.filter(described => described.section === section) ?? [];
  return stepCard(index + 2, title, entries.length > 0, note(purpose),
    entries.length > 0 && element("ul.rows", {}, entries.map(entry =>
      stepRow(section === "device" ? nameOf(entry.name) : plainRule(entry.name), entrySummary(entry), Boolean(entry.form) && (() => openEntry(entry))))),
    missing ? note(missing) : element("div.actions", {}, forms.map(described =>
      button([icon("plus"), described.title], () => openForm(described), { "aria-label": `Add: ${described.title}` }))));
}

function setupView() {
  if (isSetupRefused) {
    return element("section.card.welcome", {}, heading("Set-up", 1),
      element("p", {}, "Run ", element("code", {}, "sudo covey web --setup"), " on the board, and open the link that it prints."),
      note("Such a link lasts for an hour, or until the gateway restarts. All that you have saved stays in effect."));
  }
  if (!setup.read()) return note("Loading…");
  const undo = () => perform("setup", () => changeSetup("undo", {}, { method: "POST" }).then(() => "The last change is undone."));
  return [
    element("div.title", {}, heading("Set-up", 1), setup.value?.can_undo && button("Undo the last change", undo)),
    element("div.steps", {}, sensorsStep(), STEPS.map(entriesStep)),
    note("Each change is in effect at once. This browser stays signed in after the set-up link has expired."),
  ];
}

VIEWS.set("setup", ["setup", setupView]);
TABS.unshift(["setup", "Set-up", "good"]);
route.home = "setup";
