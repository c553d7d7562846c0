// The one rule that decides whether a value is current. No DOM access, so that tests can use it.

const silenceMax = 10;            // seconds; the gateway sends a heartbeat every second

/** Returns a clock in seconds that never goes back, and that continues while the computer sleeps. */
function steadyClock() {
  let total = 0;
  let last = [performance.now(), Date.now()];
  return () => {
    const now = [performance.now(), Date.now()];
    total += Math.max(now[0] - last[0], now[1] - last[1]);
    last = now;
    return total / 1000;
  };
}

/**
 * A value is current while heartbeats arrive, the latest one does not list it as stale, and the page's last request for it
 * succeeded. Times are measured in this page, so neither a silent gateway nor clock skew can make a value look current.
 */
export class Freshness {
  /** The gateway's explanation in its latest heartbeat, or null. */
  problem = null;

  #clock;
  #startedAt;
  #heartbeatAt = null;
  #isConnected = true;
  #stale = new Map();             // by key: when the gateway last read it; -Infinity if that is unknown
  #unread = new Set();            // keys that the gateway's feed has never read
  #loads = new Map();             // by key: { at, hasFailed } of the page's own requests

  constructor(clock = steadyClock()) {
    this.#clock = clock;
    this.#startedAt = clock();
  }

  /** True if the connection is lost or the heartbeats have stopped, so that no value is current. */
  get isSilent() {
    return !this.#isConnected || this.#clock() - (this.#heartbeatAt ?? this.#startedAt) > silenceMax;
  }

  receiveHeartbeat({ problem, stale }) {
    const now = this.#clock();
    const readAt = (key, ageSeconds) => {
      // An age is rounded down, so keeping the first result stops the label from jumping.
      const known = this.#stale.get(key) ?? -Infinity;
      if (ageSeconds === null) return known;
      return Math.abs(now - ageSeconds - known) <= 1 ? known : now - ageSeconds;
    };
    this.#stale = new Map(stale.map(({ kind, id, ageSeconds }) => [`${kind}/${id}`, readAt(`${kind}/${id}`, ageSeconds)]));
    this.#unread = new Set(stale.filter(item => item.ageSeconds === null).map(({ kind, id }) => `${kind}/${id}`));
    this.#heartbeatAt = now;
    this.#isConnected = true;
    this.problem = problem;
  }

  /** Records that an event replaced an item. A stale item stays stale, but its age is unknown until the next heartbeat. */
  receiveValue(kind, id) {
    if (this.#stale.has(`${kind}/${id}`)) this.#stale.set(`${kind}/${id}`, -Infinity);
  }

  /** True if the gateway's feed has never read an item, as when the feed starts during an outage. */
  isUnread(kind, id) {
    return this.#unread.has(`${kind}/${id}`);
  }

  disconnect() {
    this.#isConnected = false;
  }

  /** Records the result of a request for data that events do not carry. Returns the request. */
  track(kind, id, request) {
    const key = `${kind}/${id}`;
    request.then(
      () => this.#loads.set(key, { at: this.#clock(), hasFailed: false }),
      () => this.#loads.set(key, { at: this.#loads.get(key)?.at ?? -Infinity, hasFailed: true }),
    );
    return request;
  }

  /** Returns null if an item is current; otherwise its age in seconds, which is Infinity if unknown. */
  ageOf(kind, id = 'all') {
    const key = `${kind}/${id}`;
    const load = this.#loads.get(key);
    const times = [this.#stale.get(key), load?.hasFailed ? load.at : undefined].filter(time => time !== undefined);
    const silentSince = this.isSilent ? this.#heartbeatAt ?? this.#startedAt : Infinity;
    if (times.length === 0) return this.isSilent ? this.#clock() - silentSince : null;

    // Events may have delivered an item that the page has never loaded.
    const known = times.filter(Number.isFinite);
    return known.length === 0 ? Infinity : this.#clock() - Math.min(silentSince, ...known);
  }
}
