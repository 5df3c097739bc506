// The stream of events. The page connects anew after any failure, as another gateway may have taken over the address.

let connection = new AbortController();

/** A page in the background costs the gateway nothing. */
function connect() {
  connection.abort();
  connection = new AbortController();
  if (!document.hidden) stayConnected(connection.signal);
}

/** @param {AbortSignal} signal */
async function stayConnected(signal) {
  while (!signal.aborted) {
    const attempt = new AbortController();
    signal.addEventListener("abort", () => attempt.abort(), { signal: attempt.signal });
    const error = await follow(attempt).catch(error => error);
    attempt.abort();
    if (signal.aborted) return;
    model.isSignedOut = error instanceof RequestError && error.status === 401;
    if (model.isSignedOut) {
      forgetSite();
    } else {
      model.lostAt ||= now();
      model.lossReason = error instanceof RequestError && error.status ? error.message : "";
    }
    render();
    // A stored token is tried again: a gateway that has just joined may not have it yet.
    if (model.isSignedOut && !remembered.get("token")) return;
    await new Promise(resolve => setTimeout(resolve, (model.isSignedOut ? 15 : 1 + 2 * Math.random()) * SECOND));
  }
}

function forgetSite() {
  Object.assign(model, { session: null, status: null, lostAt: 0 });
  closeSheet();
  for (const resource of Resource.all) resource.set(null);
}

/**
 * Runs until the stream fails. EventSource cannot send a token, and does not notice a gateway that has lost its power.
 * No Last-Event-ID is sent, since the id may be another gateway's.
 * @param {AbortController} attempt
 */
async function follow(attempt) {
  const { signal } = attempt;
  // The gateway sends a blank line every 10 s, and its status about every 20 s.
  const noBytes = watchdog(attempt, 14 * SECOND), noStatus = watchdog(attempt, 50 * SECOND);
  /** @type {Session} */
  const session = await getJSON("v1/session", { signal });
  Object.assign(model, { session, isSignedOut: false, clockOffset: session.now_t - Date.now() });
  for (const resource of Resource.all) resource.set(resource.value);
  const { body } = await request("v1/events?latest=changes", { signal });
  const reader = /** @type {ReadableStream} */ (body).pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = "", chunk; !(chunk = await reader.read()).done;) {
    noBytes.feed();
    const blocks = (rest + chunk.value).split("\n\n");
    rest = blocks.pop() ?? "";
    for (const block of blocks) {
      const { event, data } = Object.fromEntries(block.split("\n").map(line => line.split(/: (.*)/s)));
      if (event === "reset") latest.expire(SECOND / 10);
      if (event === "latest") updateLatest(JSON.parse(data));
      if (event === "changed") expireChanged(data.split(" "));
      if (event === "status") {
        noStatus.feed();
        updateStatus(JSON.parse(data));
      }
    }
    renderSoon();
  }
}

/**
 * The delay lets several changes cause one request.
 * @param {string[]} names
 */
function expireChanged(names) {
  const concerned = { alarms: [alarms, alarmHistory, relays], rules: [rules, setpoints], page: [sharedSettings], catalogue: [meanings] };
  for (const [name, resources] of Object.entries(concerned)) {
    if (names.includes(name)) resources.forEach(resource => resource.expire(name === "catalogue" ? 2 * SECOND : SECOND / 10));
  }
}

/**
 * Aborts unless it is fed in time.
 * @param {AbortController} attempt
 * @param {number} milliseconds
 */
function watchdog(attempt, milliseconds) {
  let timer = 0;
  const feed = () => {
    clearTimeout(timer);
    timer = setTimeout(() => attempt.abort(), milliseconds);
  };
  feed();
  return { feed };
}

/** @param {Status} status */
function updateStatus(status) {
  /** @param {Status} status */
  const members = status => status.peers.map(peer => peer.name + peer.state).join();
  if (model.status && JSON.stringify(status.alarms) !== JSON.stringify(model.status.alarms)) {
    alarms.expire();
    glances.expire(2 * SECOND);
  }
  if (model.status && members(status) !== members(model.status)) {
    gateways.expire();
    site.expire();
    relays.expire();
  }
  model.status = status;
  model.lostAt = 0;
}
