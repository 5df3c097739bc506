// The forms of the set-up. The gateway describes each from the declarations of its keys, so one renderer serves all.

/** @typedef {API.SetupForm} SetupForm */
/** @typedef {API.SetupField} SetupField */
/** @typedef {API.SetupEntry} SetupEntry */
/**
 * An open form.
 * @typedef {object} Draft
 * @property {SetupForm} form
 * @property {SetupEntry} [entry] Missing for a new one.
 * @property {string} version The version of the site file that the form was filled from.
 * @property {Record<string, string>} values What the fields have.
 * @property {boolean} isNamed The owner has typed the name, so it no longer follows the sensor.
 * @property {{key: string, text: string}} [error]
 */

/** @param {Reading} reading */
const seriesName = reading => `${reading.device}/${reading.metric}`;

/** @param {Reading} reading */
const isTemperature = reading => /^°[CF]$/.test(reading.unit ?? "");

/**
 * The series of an alarm is a pattern.
 * @param {SetupForm} form
 * @param {Reading} reading
 */
const seriesValue = (form, reading) => form.section === "alarm" ? globOf(seriesName(reading)) : seriesName(reading);

/**
 * The readings that a form can use: temperatures and other main values first, and the relays' own states last.
 * @param {SetupForm} form
 */
function usableReadings(form) {
  const inputs = form.fields.map(({ input }) => input), type = inputs.includes("state") ? "boolean" : inputs.includes("number") ? "number" : "";
  const switched = [...relays.value?.map(({ device }) => device) ?? [], ...setup.value?.heard_relays.map(({ id }) => id) ?? []];
  /** @param {Reading} reading */
  const rank = reading => (isDiagnostic(reading) ? 6 : !meaningOf(reading)?.is_main ? 2 : isTemperature(reading) ? 0 : 1)
    + (switched.includes(reading.device) ? 3 : 0);
  return allDevices().flatMap(device => device.readings).filter(reading => !type || typeof reading.value === type).sort((one, other) => rank(one) - rank(other));
}

/** @param {Draft} draft */
const chosenReading = ({ form, values }) => usableReadings(form).find(reading => seriesValue(form, reading) === values.series);

/**
 * The choices of a field, each with its value and its words; null for a field that is typed.
 * @param {Draft} draft
 * @param {SetupField} described
 * @returns {string[][] | null}
 */
function choicesOf(draft, { input, suggestions }) {
  switch (input) {
    case "series": return usableReadings(draft.form).map(reading => [seriesValue(draft.form, reading), `${titleOf(reading)} (${valueText(reading, reading.value)})`]);
    case "state": {
      const reading = chosenReading(draft);
      return reading ? stateChoices(reading).map(([name, word], level) => [name, word + (Number(reading.value) === level ? " (now)" : "")]) : [];
    }
    case "relay": return [...new Set(relays.value?.map(({ device }) => device))].map(id => [id, nameOf(id)]);
    case "new-relay": return setup.value?.heard_relays.map(({ id, dialect }) => [id, `${nameOf(id)} (${capitalized(dialect)})`]) ?? [];
    case "notifier": return rules.value?.notifiers.map(name => [name]) ?? [];
    case "broker": return setup.value?.brokers.map(name => [name]) ?? [];
    case "choice": case "duration": return suggestions.map(word => [word, capitalized(word)]);
    default: return null;
  }
}

/** @param {string} text */
const plainName = text => (text.replaceAll("ß", "ss").normalize("NFD").replace(/\p{M}/gu, "").match(/[\w.]+/g) ?? []).join("-").slice(0, 40);

/**
 * Adds a number to a name that an entry has.
 * @param {string} section
 * @param {string} name
 */
function freeName(section, name) {
  const taken = setup.value?.entries.filter(entry => entry.section === section).map(entry => entry.name) ?? [];
  let free = name;
  for (let count = 2; taken.includes(free); count += 1) free = `${name}-${count}`;
  return free;
}

/**
 * Chooses where there is only one choice, and names an alarm after its sensor and its trouble.
 * @param {Draft} draft
 */
function completeDraft(draft) {
  for (const described of draft.form.fields) {
    const choices = choicesOf(draft, described), { key } = described;
    if (!choices || draft.entry && draft.values[key] === draft.entry.values[key]) continue;
    if (!choices.some(([value]) => value === draft.values[key])) draft.values[key] = described.need === "required" && choices.length === 1 ? choices[0][0] : "";
  }
  const reading = chosenReading(draft);
  if (draft.isNamed || draft.form.section !== "alarm" || !reading) return;
  draft.values.name = freeName("alarm", plainName(`${nameOf(reading.device).slice(0, 26)} ${alarmTrouble(draft, reading)}`).toLowerCase() || "alarm");
}

/**
 * What an alarm looks for, such as "too cold" or "open".
 * @param {Draft} draft
 * @param {Reading} reading
 */
function alarmTrouble({ values: { below, above, is, silent } }, reading) {
  if (below && above) return "out of range";
  if (below || above) return "too " + (isTemperature(reading) ? below ? "cold" : "warm" : below ? "low" : "high");
  return silent ? "silent" : is ?? "";
}

/**
 * The gateway's sentences name keys, and the page has labels for them.
 * @param {SetupForm} form
 * @param {string} text
 */
const withLabels = (form, text) => text.replace(/`([^`]*)`/g, (_, key) => {
  const label = form.fields.find(described => described.key === key)?.label;
  return label ? `“${label}”` : key;
});

/** What an empty choice means, where the manual's words are too long for a list. */
const UNSET_WORDS = new Map(Object.entries({ hold: "At once", notify: "Everyone" }));

/** @param {Draft} draft @param {SetupField} described */
function setupField(draft, described) {
  const { key, input, need, help, unset = "", suggestions } = described, value = draft.values[key] ?? "", choices = choicesOf(draft, described);
  if (draft.entry && (input === "name" || input === "new-relay")) return null;
  const error = draft.error?.key === key && draft.error.text, stored = draft.entry?.values[key];
  const unit = input === "number" && chosenReading(draft)?.unit;
  /** @param {{target: HTMLInputElement}} event */
  const oninput = event => {
    draft.values[key] = event.target.value;
    draft.isNamed ||= input === "name";
    completeDraft(draft);
    render();
  };
  // A stored secret or address stays unless something is typed.
  const isKept = stored !== undefined && (input === "secret" || input === "url");
  const common = { name: key, required: need === "required" && !isKept, "aria-invalid": Boolean(error) && "true" };
  const isListed = !value || choices?.some(([choice]) => choice === value);
  const control = choices
    ? element("select", { ...common, onchange: oninput, "data-key": `${key} ${value}` },
      [["", need === "required" ? "Choose…" : UNSET_WORDS.get(key) ?? capitalized(unset)], ...isListed ? [] : [[value]],
        ...choices.filter(([choice]) => choice !== unset || choice === value)]
        .map(([choice, words = choice]) => element("option", { value: choice, selected: choice === value }, words)))
    : element("input", {
      ...common, oninput, value, type: input === "secret" ? "password" : "text", autocapitalize: "off", autocomplete: input === "secret" ? "new-password" : "off",
      placeholder: isKept ? stored || "Stored" : suggestions[0],
    });
  const hasHelp = ["url", "secret", "text"].includes(input) && draft.form.id !== "ntfy" || need === "advanced" || key === "max_on";
  return element(`label${input === "number" ? ".half" : ""}`, { "data-key": key }, described.label + (unit ? ` (${unit})` : ""), control,
    error ? element("small.error", { role: "alert" }, error) : hasHelp && element("small", {}, withLabels(draft.form, help)));
}

/**
 * The fields that the gateway must get. An empty one removes its key.
 * @param {Draft} draft
 */
function typedValues({ form, entry, values }) {
  const sent = form.fields.filter(({ key, input }) => {
    if (input === "name" || input === "new-relay") return false;
    return input === "secret" || input === "url" ? values[key] && values[key] !== entry?.values[key] : true;
  });
  return Object.fromEntries(sent.map(({ key, input }) => [key, input === "secret" ? values[key] : values[key]?.trim() ?? ""]));
}

/**
 * Returns the name of the entry, and shows an error at its field.
 * @param {Draft} draft
 */
async function saveDraft(draft) {
  const { form, entry, values } = draft, name = entry?.name ?? values.id ?? plainName(values.name);
  draft.error = undefined;
  if (!name) {
    draft.error = { key: "name", text: "A name needs Latin letters or digits." };
    throw new Error("nothing was saved");
  }
  try {
    const members = { form: form.id, new: entry ? null : 1, version: draft.version };
    await changeSetup(entryPath(form.section, name), members, { method: "PUT", body: JSON.stringify(typedValues(draft)) });
  } catch (error) {
    // Nobody can have changed an entry that does not exist yet.
    if (error instanceof RequestError && error.status === 409 && !entry) Object.assign(draft, { version: (await loadSetup()).version });
    const text = withLabels(form, messageOf(error)), key = error instanceof RequestError ? error.key : "";
    if (!form.fields.some(described => described.key === key)) throw new Error(text);
    Object.assign(draft, { error: { key, text: sentence(text) } });
    throw new Error("nothing was saved");
  }
  return name;
}

/**
 * @param {SetupForm} described
 * @param {SetupEntry} [entry]
 */
function openForm(described, entry) {
  const { section, fields } = described;
  /** @type {Draft} */
  const draft = { form: described, entry, version: setup.value?.version ?? "", values: {}, isNamed: Boolean(entry) };
  for (const { key, input, initial = "" } of fields) {
    const isHidden = input === "url" && described.id !== "ntfy";
    draft.values[key] = entry ? isHidden ? "" : entry.values[key] ?? "" : input === "name" && initial ? freeName(section, initial) : initial;
  }
  completeDraft(draft);
  const save = async () => {
    let name = "";
    await perform("setup", async () => {
      name = await saveDraft(draft);
      return `${plainRule(name)} is saved. ${setup.value?.notes.map(text => sentence(withLabels(described, text))).join(" ") ?? ""}`;
    });
    if (name && (section === "notify" || section === "upload")) openTest(section, name);
  };
  const advanced = fields.filter(({ need }) => need === "advanced");
  openSheet(entry ? `Change ${section === "device" ? nameOf(entry.name) : plainRule(entry.name)}` : described.title, () => [
    !entry && FORM_NOTES.has(described.id) ? note(FORM_NOTES.get(described.id)) : !entry && section === "upload" && note("It first gets all stored readings."),
    form("setup", save, fields.filter(({ need }) => need !== "advanced").map(one => setupField(draft, one)),
      advanced.length > 0 && element("details", { open: advanced.some(({ key }) => key === draft.error?.key) }, element("summary", {}, "More"),
        advanced.map(one => setupField(draft, one))),
      element("button.primary", {}, pendingActions.has("setup") ? "Saving…" : "Save")),
    entry && button("Remove…", () => confirmRemoval(entry)),
  ]);
}

const FORM_NOTES = new Map(Object.entries({
  ntfy: "ntfy is a free app for alarms. The address below is random, and is your only password: keep it as it is.",
  "state-control": "To learn which state is which, move the float by hand. The list marks its present state.",
  homeassistant: "Connect Home Assistant's MQTT integration to this broker. It then finds all sensors and relays.",
}));
