// Which tabs hold a connection for live events.

const seatsMax = 3;               // of the six connections; the others are for questions
const silenceMax = 15_000;        // three times what passes between two calls of tell()

/**
 * The tabs of one browser that somebody sees, in the order in which they came into view:
 *
 *   1  2  3  4  5  6  7
 *   x  x  x               these follow live events; the others look in every few seconds
 *
 * They tell each other that they are there. One that is silent counts as closed.
 */
export class Seats {
  /** Called when this tab has to give its seat up. */
  lost = () => {};

  #channel;
  #id = Array.from(crypto.getRandomValues(new Uint32Array(2))).join('-');
  #since = null;
  #others = new Map();   // id -> { since, heard }

  /** channel: a BroadcastChannel; null where there is none, and each tab has a seat. */
  constructor(channel) {
    this.#channel = channel;
    channel?.addEventListener('message', ({ data }) => this.#hear(data));
  }

  get hasOne() {
    const now = Date.now();
    const isBefore = ([id, { since, heard }]) =>
      now - heard < silenceMax && (since < this.#since || (since === this.#since && id < this.#id));
    return [...this.#others].filter(isBefore).length < seatsMax;
  }

  /** The tab has come into view, or is no longer seen. */
  show(isSeen) {
    if (isSeen === (this.#since !== null)) return;
    this.#since = isSeen ? Date.now() : null;
    this.#tell(isSeen);
  }

  /** Says that the tab is still there. To be called every few seconds. */
  tell() {
    if (this.#since !== null) this.#tell(false);
  }

  #tell(asks) {
    this.#channel?.postMessage({ id: this.#id, since: this.#since, asks });
  }

  #hear({ id, since, asks }) {
    const had = this.hasOne;
    if (since === null) this.#others.delete(id);
    else this.#others.set(id, { since, heard: Date.now() });
    if (asks) this.tell();
    if (had && !this.hasOne) this.lost();
  }
}
