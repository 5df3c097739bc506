// Navigation and the frame around the views.

/**
 * By the name in the address: the tab that a view belongs to, and its content.
 * @type {Map<string, [string, (status: Status) => Content]>}
 */
const VIEWS = new Map([
  ["overview", ["overview", homeView]], ["device", ["overview", deviceView]], ["alarms", ["alarms", alarmsView]], ["series", ["series", chartView]],
  ["gateways", ["gateways", siteView]], ["more", ["more", moreView]], ["devices", ["more", devicesView]], ["uploads", ["more", uploadsView]],
  ["system", ["more", systemView]], ["control", ["more", controlView]], ["limits", ["alarms", limitsView]], ["notifiers", ["more", notifiersView]],
  ["report", ["more", reportView]],
]);
/** @type {[string, string, Icon][]} */
const TABS = [["overview", "Home", "home"], ["alarms", "Alarms", "bell"], ["series", "Charts", "chart"], ["gateways", "Site", "site"], ["more", "More", "more"]];

const route = { name: "", home: "overview", parameters: new URLSearchParams() };
/**
 * Where each view was scrolled to, so that Back returns to the same card.
 * @type {Map<string, number>}
 */
const scrollPositions = new Map();
let isRenderScheduled = false;

/** @param {string} name */
const parameter = name => route.parameters.get(name) ?? "";
/** @param {string} view @param {Members} members */
const link = (view, members = {}) => `#${view}?${query(members)}`.replace(/\?$/, "");
/**
 * The present view with other parameters. Null removes one.
 * @param {Members} changes
 */
const changedLink = changes => link(route.name, { ...Object.fromEntries(route.parameters), ...changes });

/**
 * Changes the address without a new entry in the history.
 * @param {Members} changes
 */
function replaceParameters(changes) {
  history.replaceState(null, "", changedLink(changes));
  readRoute();
  render();
}

function readRoute() {
  const [name, parameters] = location.hash.slice(1).split(/\?(.*)/s);
  route.name = VIEWS.has(name) ? name : route.home;
  route.parameters = new URLSearchParams(parameters);
}

function navigate() {
  if (location.hash.startsWith("#token=")) signInFromLink();
  const place = () => route.name + (route.name === "device" ? parameter("id") : ""), previous = place();
  readRoute();
  closeSheet();
  if (place() === previous) {
    render();
    for (const input of document.querySelectorAll("input")) if (input.type === "search") input.value = input.defaultValue;
    return;
  }
  if (previous === "overview") scrollPositions.set(previous, scrollY);
  gesture.cursor = null;
  // These views show what Home seldom loads.
  if (previous && route.name !== "overview") for (const resource of [site, gateways, deviceCounts]) resource.expire();
  part("main").replaceChildren();
  render();
  if (previous) part("main").focus({ preventScroll: true });
  scrollTo(0, scrollPositions.get(place()) ?? 0);
}

/** @param {Tone} tone @param {string} text */
function headerContent(tone, text) {
  const count = model.status ? activeAlarms().length : 0, tab = VIEWS.get(route.name)?.[0];
  return [
    element("a.brand", { href: "#overview" }, element("strong", {}, capitalized(site.value?.name ?? model.status?.gateway ?? "Covey"))),
    model.status && [
      element("nav", { "aria-label": "Views" }, TABS.map(([name, label, symbol]) =>
        element("a", { href: "#" + name, "aria-current": name === tab && "page" }, icon(symbol), label,
          name === "alarms" && count > 0 && element("span.count", {}, " ", number(count))))),
      route.name !== "overview" && element(`a.badge.${tone}`, { href: "#overview" }, text),
      element("a.role", { href: "#more" }, roleText()),
    ],
  ];
}

function mainContent() {
  const notices = [model.signInError && element("p.banner", { role: "alert" }, model.signInError), model.lostAt > 0 && connectionBanner()];
  if (model.isSignedOut) return [notices, signInView()];
  for (const resource of [latest, meanings, sharedSettings, relays, alarms, rules, site]) resource.read();
  if (!model.status) return [notices, !model.lostAt && note("Connecting…")];
  // The other gateways must be known before this one fails.
  if (latest.value) gateways.read();
  const content = VIEWS.get(route.name)?.[1](model.status);
  const failures = model.lostAt ? [] : Resource.all.filter(resource => resource.isShown && resource.error);
  return [notices, content, failures.map(({ what, error }) => element("p.error", {}, sentence(`could not load ${what}: ${error}`)))];
}

function render() {
  for (const resource of Resource.all) resource.isShown = false;
  const { tone, text } = verdict();
  document.title = `${text} · ${site.value?.name ?? model.status?.gateway ?? "Covey"}`;
  fill("#announcement", text);
  fill("header", headerContent(tone, text));
  fill("main", mainContent());
  fill("dialog", sheetContent());
  // The stream names only what changes after its first event.
  if (model.status && !model.lostAt && !document.hidden) Resource.reloadDue();
}

/** Renders once for all answers that have queued up, so that a slow phone does not fall behind. */
function renderSoon() {
  if (isRenderScheduled) return;
  isRenderScheduled = true;
  setTimeout(() => {
    isRenderScheduled = false;
    render();
  }, 10);
}
