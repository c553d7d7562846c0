// Measures the current growth rate of a counter.

const period = 20_000;            // ms: the sliding window
const least = 4_000;              // ms: the minimum for an estimate

/** Keeps the latest values of a number that only grows. */
export class RateMeter {
  #seen = [];                     // [when, value], the oldest first

  note(value, now) {
    if (this.#seen.at(-1)?.[1] !== value) this.#seen.push([now, value]);
  }

  /** Returns the increase per second over the window; null while unknown. */
  at(now) {
    while (this.#seen.length > 1 && this.#seen[1][0] <= now - period) this.#seen.shift();
    if (this.#seen.length === 0) return null;
    const [[since, from]] = this.#seen;
    const span = Math.min(period, now - since);
    return span < least ? null : Math.max(0, this.#seen.at(-1)[1] - from) / span * 1000;
  }
}
