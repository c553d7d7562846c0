// What is asked of the service: the whole picture at the start, and what its live events leave out.

import { get } from './gateway.js';
import { hoursKnown } from './curve.js';
import { endedMax } from './model.js';

const pageMax = 200;              // the most that one page of a list has
const nodesMax = 1_024;           // as many as a service can have
const incidentsMax = 200;
const detailDelay = 400;          // a chain is asked for so much after it changed; the service looks once a second

const of = chain => `v1/chains/${encodeURIComponent(chain.name)}`;

async function all(path, most) {
  const items = [];
  for (let cursor = ''; items.length < most;) {
    const page = await get(`${path}limit=${pageMax}${cursor}`);
    items.push(...page.items);
    if (!page.next) break;
    cursor = `&cursor=${encodeURIComponent(page.next)}`;
  }

  return items;
}

export async function loadPicture() {
  const status = await get('v1/status');
  const [details, open, ended, peers, nodes] = await Promise.all([
    Promise.all(status.chains.filter(c => !c.problem).map(c => get(of(c)))), all('v1/ranges?state=open&', pageMax),
    get(`v1/ranges?state=ended&limit=${endedMax}`), all('v1/peers?', pageMax), all('v1/nodes?', nodesMax),
  ]);
  for (const chain of status.chains.filter(c => c.problem)) details.push(unread(chain));
  return { status, details, ranges: [...open, ...ended.items], peers, nodes };
}

/** A chain that cannot be read now is shown with that as its problem. */
const unread = chain => ({
  chain,
  genesis: { number: 0 },
  anchors: [],
  islands: [],
  islandCount: 0,
  sources: [],
  reorganisations: [],
});

/** Incidents, who is kept out, syncs and states. What cannot be told leaves what is known. */
export async function loadRest(model) {
  const keep = (request, take) => request.then(take, () => {});
  await Promise.all([
    keep(get(`v1/incidents?limit=${incidentsMax}`), page => { model.incidents = page.items; }),
    keep(get(`v1/blocked?limit=${pageMax}`), page => { model.blocked = page.items; }),
    ...model.chains.map(chain => keep(Promise.all([get(`${of(chain)}/targets`), get(`${of(chain)}/states`)]),
      ([targets, states]) => model.jobs.set(chain.chainId, { targets: targets.items, states: states.items }))),
  ]);
}

/** Speed and lag of the last day, or of the hours of which something is known: else the first ones would be a sliver. */
export async function loadHistories(model) {
  const load = hours => Promise.all(model.chains.map(chain => get(`${of(chain)}/history?hours=${hours}`).catch(() => null)));
  let histories = (await load(24)).filter(Boolean), hours = 24;
  const known = Math.max(0, ...histories.map(hoursKnown));
  if (known < 6) {
    hours = known <= 1 ? 1 : 6;
    histories = (await load(hours)).filter(Boolean);
  }

  model.hours = hours;
  model.histories = new Map(histories.map(h => [h.chainId, h]));
}

/** Asks for chains in full soon after they changed, each once at a time: no answer overtakes another. */
export class Refresher {
  #due = new Map();               // chain name -> { timer, again }: whether it changed since it was asked for
  #take;

  constructor(take) {
    this.#take = take;
  }

  ask(name) {
    if (this.#due.has(name)) {
      this.#due.get(name).again = true;
      return;
    }

    const turn = { again: false };
    this.#due.set(name, turn);
    turn.timer = setTimeout(async () => {
      turn.again = false;
      // The stream tells whether the service is there; the next change asks again.
      const detail = await get(of({ name })).catch(() => null);
      if (this.#due.get(name) !== turn) return;                   // the page began anew
      this.#due.delete(name);
      if (detail) this.#take(detail);
      if (turn.again) this.ask(name);
    }, detailDelay);
  }

  stop() {
    for (const turn of this.#due.values()) clearTimeout(turn.timer);
    this.#due.clear();
  }
}
