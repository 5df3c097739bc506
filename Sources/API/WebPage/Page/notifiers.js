// The ways in which people are told of alarms: how a phone subscribes, and a test of each.

/** @type {Resource<{name: string, kind: string, subscription: string | null}[]>} */
const notifierList = new Resource("the notifiers", MINUTE, () => getJSON("v1/notify"));

/** @param {string} name */
const testNotifier = name => perform("test " + name, async () => {
  const [{ failure }] = await post("v1/notify/test", { name });
  if (failure) throw new Error(`${name} did not accept the test: ${failure}`);
  return `A test was sent to ${name}. See whether it arrives.`;
});

/** @param {string} href The address of a topic of ntfy. */
const subscriptionHelp = href => [
  element("p", {}, "To get the alarms on this phone, install the app ntfy, and subscribe to this topic:"),
  element("p", {}, element("a", { href, target: "_blank", rel: "noreferrer" }, href)),
  element("small", {}, "Anyone who knows this address may be able to read the alarms."),
];

function notifiersView() {
  if (!mayControl()) return [heading("Notifications", 1), note("You need control access to see where notifications go."), accountSection()];
  const list = notifierList.read();
  return [
    heading("Notifications", 1), !list?.length && note(list ? "Nobody is notified of alarms: the configuration has no [[notify]]." : "Loading…"),
    element("section.stack", {}, list?.map(({ name, kind, subscription }) => element("article.card.rule", { "data-key": name },
      heading(`${name} (${kind})`, 3), subscription ? subscriptionHelp(subscription) : note("Its recipients are in the configuration, or in the group that it writes to."),
      element("div.actions", {},
        button(pendingActions.has("test " + name) ? "Sending…" : "Send a test", () => whenAllowed(() => testNotifier(name)), { "aria-label": `Send a test to ${name}` }))))),
  ];
}
