// Starts the page. This file comes last.

history.scrollRestoration = "manual";
sheetElement.addEventListener("click", event => event.target === sheetElement && closeSheet());
sheetElement.addEventListener("close", () => sheetElement.open || closeSheet());
part("#toast").addEventListener("click", () => toast(""));
addEventListener("hashchange", navigate);
addEventListener("resize", renderSoon);
addEventListener("online", connect);
// Another tab has signed in or out.
addEventListener("storage", connect);
document.addEventListener("visibilitychange", connect);
// Ages go on while the gateway is silent.
setInterval(() => document.hidden || renderSoon(), SECOND);
if (!location.hash.startsWith("#token=")) connect();
navigate();
