// Requests, the stream of events, and navigation. They change the model, and `render` shows it.

const model = {};
const main = document.querySelector("main");
let view, session;

function render() {
  const [style, text] = verdict(model), banner = document.getElementById("verdict");
  banner.className = style;
  patch(banner, element("span", {}, text));
  document.getElementById("gateway").textContent = model.status?.gateway ?? "";
  document.title = `${text} · ${model.status?.gateway ?? "Covey"}`;
  patch(main, element("main", {},
    model.needsToken ? [heading("Sign in", 1), tokenForm("Token"), note(sessionStorage.token ? "This token is wrong." : "It is in read_token_file on the gateway.")]
      : model.status ? [view.show(model), model.loadFailure && element("p", { class: "bad" }, model.loadFailure)] : note(model.failure)));
}

async function request(path, { headers, ...options } = {}) {
  const token = sessionStorage.token && { Authorization: "Bearer " + sessionStorage.token };
  const response = await fetch(path, { signal: session.signal, headers: { ...token, ...headers }, ...options });
  model.needsToken = response.status === 401;
  if (response.ok) return response;
  const { error, hint } = await response.json();
  throw new Error(hint ? `${error} (${hint})` : error);
}

const json = async (path, options) => (await request(path, options)).json();
const pause = milliseconds => new Promise(done => setTimeout(done, Math.min(milliseconds, 2 ** 30)));
const keyOf = reading => [reading.device + "/" + reading.metric, reading.unit, reading.gateway].join("\n");

const events = {
  status(status) {
    Object.assign(model, { status, failure: null });
  },
  async reset() {
    model.latest = new Map((await json("v1/latest?history=24")).map(reading => [keyOf(reading), reading]));
  },
  latest(readings) {
    for (const reading of readings) {
      const known = model.latest.get(keyOf(reading));
      if (known?.log === reading.log && known.offset >= reading.offset) continue;
      if (typeof reading.value !== "string") reading.history = [...known?.history ?? [], +reading.value].slice(-24);
      model.latest.set(keyOf(reading), reading);
    }
  },
};

// EventSource cannot send a token, and does not notice a gateway that has lost its power.
async function follow(signal) {
  let lastID;
  while (!signal.aborted) {
    const attempt = new AbortController(), end = () => attempt.abort();
    let silence = setTimeout(end, 30_000), rest = "";
    signal.addEventListener("abort", end, { signal: attempt.signal });
    try {
      const response = await request("v1/events" + (view.isLive ? "?latest" : ""), { signal: attempt.signal, headers: lastID && { "Last-Event-ID": lastID } });
      const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
      for (let part; !(part = await reader.read()).done;) {
        const blocks = (rest + part.value).split("\n\n");
        rest = blocks.pop();
        for (const block of blocks) {
          const { id, event, data } = Object.fromEntries(block.split("\n").map(line => line.split(/: (.*)/s)));
          if (!event) continue;
          clearTimeout(silence);
          silence = setTimeout(end, 30_000);
          await events[event]?.(JSON.parse(data));
          lastID = id ?? lastID;
        }
        // Once for all events that have queued up, so that a slow browser does not fall behind.
        if (blocks.length) render();
      }
      throw new Error("it has ended the connection");
    } catch (error) {
      if (signal.aborted) return;
      model.failure = attempt.signal.aborted ? "no answer for 30 s" : error.message;
      render();
      if (model.needsToken) return;
    } finally {
      end();
    }
    await pause(2000 + 2000 * Math.random());
  }
}

async function load(signal) {
  while (view.load && !signal.aborted) {
    const outcome = await view.load(model.parameters).then(loaded => ({ loaded, loadFailure: null }), error => ({ loadFailure: error.message }));
    if (signal.aborted) return;
    Object.assign(model, outcome);
    render();
    if (model.needsToken) return;
    await pause(Math.max(3000, view.pause?.(model.parameters) || 15_000));
  }
}

// A page in the background costs the gateway nothing.
function connect() {
  session?.abort();
  session = new AbortController();
  if (document.hidden) return;
  follow(session.signal);
  load(session.signal);
}

function navigate() {
  const [name, parameters] = location.hash.slice(1).split("?"), previous = view;
  view = Object.hasOwn(views, name) ? views[name] : views.overview;
  Object.assign(model, { parameters: Object.fromEntries(new URLSearchParams(parameters)), loaded: null, loadFailure: null, result: null });
  for (const link of document.querySelectorAll("header a")) {
    if (views[link.hash.slice(1)] === view) link.setAttribute("aria-current", "page"); else link.removeAttribute("aria-current");
  }
  if (previous && previous !== view) {
    main.replaceChildren();
    main.focus({ preventScroll: true });
  }
  render();
  connect();
}

// By the ids of the forms. Each returns a text for the user. Writes go on when the view changes.
const actions = {
  filter(values) {
    location.hash = location.hash.split("?")[0] + "?" + query({ ...model.parameters, ...values });
  },
  token({ token }) {
    sessionStorage.token = token.trim().replace(/[^!-~]/g, "?");
    model.failure = null;
    return "The token is used until this tab is closed.";
  },
  async command({ device, verb, argument }) {
    // With an id, the command runs once even if the browser repeats the request.
    const id = crypto.getRandomValues(new BigUint64Array(1))[0].toString(36);
    const { state, reason } = await json("v1/command?" + query({ device, verb, id, ...argument && { argument } }), { method: "POST", signal: null });
    return `${device} ${verb}: ${state}${reason ? ", " + reason : ""}`;
  },
  async state({ bucket, key, value }) {
    await request(`v1/state/${encodeURIComponent(bucket)}/${encodeURIComponent(key)}`, { method: "PUT", body: value, signal: null });
    return `${key} is set.`;
  },
};

main.addEventListener("submit", async event => {
  event.preventDefault();
  const form = event.target;
  if (form.isBusy) return;
  form.isBusy = true;
  model.result = "Sending…";
  render();
  try {
    model.result = await actions[form.id](Object.fromEntries(new FormData(form)));
  } catch (error) {
    model.result = error.message;
  }
  form.isBusy = false;
  render();
  if (form.id !== "filter") connect();
});
addEventListener("hashchange", navigate);
document.addEventListener("visibilitychange", connect);
navigate();
