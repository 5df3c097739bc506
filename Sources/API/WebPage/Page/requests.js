// Requests to the gateway, and the token that goes with them.

/** @typedef {Record<string, string | number | string[] | null | undefined>} Members */

class RequestError extends Error {
  /** @param {string} message @param {number} status 0 if there was no answer. @param {string} key The field of a form that is wrong. */
  constructor(message, status, key = "") {
    super(message);
    this.status = status;
    this.key = key;
  }
}

/** Several sites may be below one host name. */
const STORAGE_PREFIX = `covey-${location.pathname.replace(/\/setup$/, "/").replace(/^\/$/, "")}`;

/** What this browser keeps between visits. If it refuses storage, the values last until the page is closed. */
const remembered = {
  /** @type {Map<string, string>} */
  unsaved: new Map(),

  /** @param {string} key */
  get(key) {
    try {
      return this.unsaved.get(key) ?? localStorage.getItem(STORAGE_PREFIX + key) ?? "";
    } catch {
      return "";
    }
  },

  /** @param {string} key @param {string} value An empty text removes the key. */
  set(key, value) {
    try {
      if (value) localStorage.setItem(STORAGE_PREFIX + key, value);
      else localStorage.removeItem(STORAGE_PREFIX + key);
    } catch {
      this.unsaved.set(key, value);
    }
  },
};

/**
 * The gateway reads a plus as a plus, so spaces are written as %20. A list repeats its key.
 * @param {Members} members
 */
const query = members => Object.entries(members).filter(([, value]) => value != null && value !== "")
  .flatMap(([key, value]) => [value].flat().map(item => `${key}=${encodeURIComponent(String(item))}`)).join("&");

/** Counts the orders that are in effect, but that the gateway's disk lacks. */
const answers = { unsaved: 0 };

/**
 * Throws a RequestError unless the answer is a success.
 * @param {string} path
 * @param {RequestInit & {token?: string}} options Without a signal, the request is given up after 30 s.
 */
async function request(path, { token = remembered.get("token"), ...options } = {}) {
  /** @type {Record<string, string>} */
  const headers = token ? { Authorization: "Bearer " + token } : {};
  const response = await fetch(path, { signal: timeLimit(30 * SECOND), cache: "no-store", headers, ...options }).catch(() => {
    const doubt = options.method ? ", so it is not known whether this was done" : "";
    throw new RequestError("the gateway does not answer" + doubt, 0);
  });
  if (response.headers.has("covey-unsaved")) answers.unsaved += 1;
  if (response.ok) return response;
  const { error, hint, key } = await response.json().catch(() => ({ error: `the response has HTTP status ${response.status}` }));
  throw new RequestError(hint ? `${error} (${hint})` : error, response.status, key);
}

/** @param {number} milliseconds */
function timeLimit(milliseconds) {
  const controller = new AbortController();
  setTimeout(() => controller.abort(), milliseconds);
  return controller.signal;
}

/** The options of a request for history, which may take a board minutes. */
const patiently = () => ({ signal: timeLimit(3 * MINUTE) });

/** @returns {never} */
function throwCutOff() {
  throw new RequestError("the response was cut off", 0);
}

/** @param {string} path @param {RequestInit & {token?: string}} [options] @returns {Promise<any>} */
const getJSON = async (path, options) => (await request(path, options)).json();
/** @param {string} path @param {Members} members */
const post = (path, members) => getJSON(`${path}?${query(members)}`, { method: "POST", signal: timeLimit(90 * SECOND) });
/** @param {string} bucket @param {string} key @param {string} body */
const putState = (bucket, key, body) => request(`v1/state/${encodeURIComponent(bucket)}/${encodeURIComponent(key)}`, { method: "PUT", body });

/**
 * Reads an answer with one object on each line. Its notes say what may be missing.
 * @param {string} path
 * @param {Members} members
 * @returns {Promise<{rows: any[], notes: string[]}>}
 */
async function getLines(path, members) {
  const response = await request(`${path}?${query(members)}`, patiently());
  const text = await response.text().catch(throwCutOff);
  const lines = text.split("\n").filter(Boolean).map(line => JSON.parse(line));
  const failure = lines.find(line => line.error);
  if (failure) throw new RequestError(failure.error, response.status);
  return { rows: lines.filter(line => "t" in line), notes: lines.filter(line => line.note).map(line => line.note) };
}
