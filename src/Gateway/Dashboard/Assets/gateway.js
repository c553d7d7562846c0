// API client: authenticated requests, and the resumable live event stream.

const tokenKey = 'opsync.token';
const signOutKey = 'opsync.sign-out';   // identifies the browser's latest sign-out
const silenceMax = 20_000;        // a connection without data for this long is replaced
const retryMax = 15_000;
const requestMax = 15_000;
const bufferMax = 4 << 20;        // characters of one event
const pollPeriod = 2_000;         // polling period of a tab without a connection slot

export class Refused extends Error {
  constructor(status, code, detail) {
    super(detail);
    this.status = status;
    this.code = code;
  }

  /** A change that timed out may still take effect. */
  get isOutcomeUnknown() {
    return this.status >= 500;
  }
}

const signOutIn = place => place.getItem(signOutKey) ?? '';

/** The token of this tab, or else the one that the browser keeps for all tabs. */
export const token = {
  get() {
    // A tab that was not loaded during a sign-out still holds its token.
    if (signOutIn(sessionStorage) !== signOutIn(localStorage)) sessionStorage.removeItem(tokenKey);
    return sessionStorage.getItem(tokenKey) ?? localStorage.getItem(tokenKey);
  },
  forget: () => [sessionStorage, localStorage].forEach(place => place.removeItem(tokenKey)),
  take(value, isForAll) {
    token.forget();
    sessionStorage.setItem(signOutKey, signOutIn(localStorage));
    (isForAll ? localStorage : sessionStorage).setItem(tokenKey, value);
  },

  /** Removes the token from every tab. */
  signOut() {
    token.forget();
    localStorage.setItem(signOutKey, newKey());
  },

  /** Calls changed() after another tab has signed out, or has changed the shared token that this tab uses. */
  onChange(changed) {
    addEventListener('storage', ({ key }) => {
      if (key === signOutKey || (key === tokenKey && sessionStorage.getItem(tokenKey) === null)) changed();
    });
  },
};

const url = path => new URL(path, document.baseURI);

function headers(extra, given = token.get()) {
  return given ? { ...extra, Authorization: `Bearer ${given}` } : extra;
}

async function refusal(response) {
  try {
    const problem = await response.json();
    return new Refused(response.status, problem.code, problem.detail);
  } catch {
    return new Refused(response.status, 'error', `The gateway returned HTTP ${response.status}.`);
  }
}

export async function call(method, path, body, { key, withToken } = {}) {
  const extra = { Accept: 'application/json' };
  if (body !== undefined) extra['Content-Type'] = 'application/json';
  if (key) extra['Idempotency-Key'] = key;
  let response;
  try {
    response = await fetch(url(path), {
      method, headers: headers(extra, withToken), body: body === undefined ? undefined : JSON.stringify(body),
      cache: 'no-store', credentials: 'omit', redirect: 'error', signal: AbortSignal.timeout(requestMax),
    });
  } catch {
    // The browser's message is not useful to users.
    if (method === 'GET') throw new Error('The gateway cannot be reached.');
    throw Object.assign(
      new Error('The gateway cannot be reached, or did not respond. The change may have taken effect.'),
      { isOutcomeUnknown: true });
  }

  if (!response.ok) throw await refusal(response);
  return response.status === 204 ? null : response.json();
}

export const get = path => call('GET', path);

/** Creates an idempotency key, so that a retried POST has no second effect. Works without a secure context. */
export function newKey() {
  return Array.from(crypto.getRandomValues(new Uint8Array(16)), b => b.toString(16).padStart(2, '0')).join('');
}

/**
 * Follows the live events until it is closed. EventSource cannot send a token, so the stream is read by hand
 * (WHATWG HTML, "Parsing an event stream").
 */
export class Live {
  #handlers;
  #slots;
  #lastId = null;
  #retry = 2_000;
  #failures = 0;
  #stop = new AbortController();
  #connection = null;
  #rests = false;
  #wake = () => {};

  /**
   * handlers: begin() at the start and after each interruption, open(), event(type, data), lost(error, delay), refused(error).
   * slots: decides whether this tab may hold a connection; if not, the tab reads up to a heartbeat every few seconds.
   */
  constructor(handlers, slots = { hasOne: true }) {
    this.#handlers = handlers;
    this.#slots = slots;
  }

  close() {
    this.#stop.abort();
    this.#wake();
  }

  /**
   * Releases the connection while the tab is hidden. A browser allows six connections per host across all tabs,
   * and a seventh tab would wait silently.
   */
  rest(rests) {
    this.#rests = rests;
    if (rests) this.#connection?.abort();
    else this.#wake();
  }

  /** Connects now instead of after the pause. */
  retryNow() {
    this.#wake();
  }

  async run() {
    while (!this.#stop.signal.aborted) {
      if (this.#rests) {
        await new Promise(resolve => {
          this.#wake = resolve;
        });
        continue;
      }

      let error = null;
      try {
        await this.#handlers.begin();
        while (!this.#rests && !this.#stop.signal.aborted && await this.#read()) await this.#pause(pollPeriod);
      } catch (e) {
        error = e;
      }

      if (this.#stop.signal.aborted) return;
      if (this.#rests) continue;
      if (error instanceof Refused && (error.status === 401 || error.status === 403)) {
        this.#handlers.refused(error);
        return;
      }

      const delay = Math.min(retryMax, this.#retry * 1.5 ** this.#failures++) * (0.8 + 0.4 * Math.random());
      this.#handlers.lost(error, delay);
      await this.#pause(delay);
    }
  }

  #pause(delay) {
    return new Promise(resolve => {
      const timer = setTimeout(resolve, delay);
      this.#wake = () => {
        clearTimeout(timer); resolve();
      };
    });
  }

  /** Returns true if it released the connection for other tabs, and false if the gateway ended the stream. */
  async #read() {
    const connection = this.#connection = new AbortController();
    const stop = () => connection.abort();
    this.#stop.signal.addEventListener('abort', stop);
    let watchdog = setTimeout(stop, silenceMax);
    try {
      const extra = { Accept: 'text/event-stream' };
      if (this.#lastId) extra['Last-Event-ID'] = this.#lastId;
      const response = await fetch(url('v1/events'), {
        headers: headers(extra), cache: 'no-store', credentials: 'omit', redirect: 'error', signal: connection.signal,
      });
      if (!response.ok) throw await refusal(response);
      this.#failures = 0;
      this.#handlers.open();
      const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
      let rest = '';
      for (;;) {
        const { value, done } = await reader.read();
        clearTimeout(watchdog);
        if (done) return false;
        watchdog = setTimeout(stop, silenceMax);
        rest += value;
        const end = rest.lastIndexOf('\n\n');
        if (end >= 0) {
          const types = rest.slice(0, end).split('\n\n').map(frame => this.#take(frame));
          if (!this.#slots.hasOne && types.includes('heartbeat')) return true;
          rest = rest.slice(end + 2);
        } else if (rest.length > bufferMax) {
          throw new Error('An event is too long.');
        }
      }
    } finally {
      clearTimeout(watchdog);
      this.#stop.signal.removeEventListener('abort', stop);
      connection.abort();
    }
  }

  /** Handles one event, and returns its type. */
  #take(frame) {
    let type = 'message';
    let id = null;
    let data = '';
    for (const line of frame.split('\n')) {
      const colon = line.indexOf(':');
      if (colon <= 0) continue;
      const value = line.slice(colon + 1).replace(/^ /, '');
      switch (line.slice(0, colon)) {
        case 'event': type = value; break;
        case 'id': id = value; break;
        case 'data': data = data ? `${data}\n${value}` : value; break;
        case 'retry': if (/^\d+$/.test(value)) this.#retry = Math.max(500, Number(value)); break;
      }
    }

    if (data) this.#handlers.event(type, JSON.parse(data));
    if (id) this.#lastId = id;
    return type;
  }
}
