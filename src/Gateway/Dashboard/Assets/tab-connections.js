// Which tabs hold a connection for live events.

const slotsMax = 3;               // of the six connections; the others are for requests
const silenceMax = 15_000;        // three heartbeat periods; see sendHeartbeat()

/**
 * The visible tabs of one browser, in the order in which they became visible:
 *
 *   1  2  3  4  5  6  7
 *   x  x  x               these follow live events; the others poll every few seconds
 *
 * Tabs exchange heartbeats. A tab that stops sending them counts as closed.
 */
export class ConnectionSlots {
  #channel;
  #id = Array.from(crypto.getRandomValues(new Uint32Array(2))).join('-');
  #since = null;
  #others = new Map();   // id -> { since, seenAt }

  /** channel: a BroadcastChannel, or null if unsupported, in which case every tab may connect. */
  constructor(channel) {
    this.#channel = channel;
    channel?.addEventListener('message', ({ data }) => this.#receive(data));
  }

  get hasOne() {
    const now = Date.now();
    const isBefore = ([id, { since, seenAt }]) =>
      now - seenAt < silenceMax && (since < this.#since || (since === this.#since && id < this.#id));
    return [...this.#others].filter(isBefore).length < slotsMax;
  }

  /** The tab has come into view, or is no longer seen. */
  show(isSeen) {
    if (isSeen === (this.#since !== null)) return;
    this.#since = isSeen ? Date.now() : null;
    this.#sendHeartbeat(isSeen);
  }

  /** Sends a heartbeat. Call it every few seconds. */
  sendHeartbeat() {
    if (this.#since !== null) this.#sendHeartbeat(false);
  }

  #sendHeartbeat(asks) {
    this.#channel?.postMessage({ id: this.#id, since: this.#since, asks });
  }

  #receive({ id, since, asks }) {
    if (since === null) this.#others.delete(id);
    else this.#others.set(id, { since, seenAt: Date.now() });
    if (asks) this.sendHeartbeat();
  }
}
