// Loads the initial snapshot, and the data that live events omit.

import { get } from './gateway.js';
import { hoursKnown } from './curve.js';
import { areMany, endedMax } from './model.js';

const pageMax = 200;              // maximum page size of the API
const nodesMax = 4_096;           // maximum number of nodes
const incidentsMax = 200;
const detailDelay = 400;          // ms between a chain's change and its reload; the service polls once per second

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

/**
 * Loads all items. During a database outage only the status may be available, so the result lists the parts that failed.
 * chainsWithPanel: among many chains, the ids of those whose details are needed.
 */
export async function loadSnapshot(chainsWithPanel = new Set()) {
  const status = await get('v1/status');
  const needsDetails = chain => !chain.problem && (!areMany(status.chains) || chainsWithPanel.has(chain.chainId));
  const unavailable = new Set();
  const optional = (name, request, fallback) => request.catch(() => {
    unavailable.add(name);
    return fallback;
  });
  const [details, open, ended, peers, nodes] = await Promise.all([
    Promise.all(status.chains.map(
      c => needsDetails(c) ? optional('stored blocks', get(of(c)), withoutDetails(c)) : withoutDetails(c))),
    optional('ranges', all('v1/ranges?state=open&', pageMax), []),
    optional('ranges', get(`v1/ranges?state=ended&limit=${endedMax}`), { items: [] }),
    optional('peers', all('v1/peers?', pageMax), []),
    status.nodes ?? optional('nodes', all('v1/nodes?', nodesMax), []),
  ]);
  return { status, details, ranges: [...open, ...ended.items], peers, nodes, unavailable: [...unavailable].sort() };
}

/** Placeholder details for a chain whose details are unavailable. */
const withoutDetails = chain => ({
  chain,
  isPlaceholder: true,
  genesis: { number: 0 },
  anchors: [],
  islands: [],
  islandCount: 0,
  sources: chain.sources ?? [],
  reorganisations: [],
});

/** Loads incidents, the blocklist, syncs and states. A failed request leaves the previous data in place. */
export async function loadRest(model) {
  const keep = (request, take) => request.then(take, () => {});
  const chains = model.chainsIn(model.chainsWithPanel);
  for (const id of model.jobs.keys()) {
    if (!chains.some(chain => chain.chainId === id)) model.jobs.delete(id);
  }
  await Promise.all([
    keep(get(`v1/incidents?limit=${incidentsMax}`), page => {
      model.incidents = page.items;
    }),
    keep(get(`v1/blocked?limit=${pageMax}`), page => {
      model.blocked = page.items;
    }),
    ...chains.map(chain => keep(Promise.all([get(`${of(chain)}/targets`), get(`${of(chain)}/states`)]),
      ([targets, states]) => model.jobs.set(chain.chainId, { targets: targets.items, states: states.items }))),
  ]);
}

/** Loads the progress of the rolling restart, which has no live event. A failed request keeps the previous data. */
export async function loadRollout(model) {
  model.rollout = await get('v1/fleet/turn').catch(() => model.rollout);
}

/** Loads the rate and lag history: a day, or fewer hours if little is recorded, so that it fills the chart. */
export async function loadHistories(model) {
  const chains = model.chainsIn(model.chainsWithPanel, model.chainsWithRow);
  const load = hours => Promise.all(chains.map(chain => get(`${of(chain)}/history?hours=${hours}`).catch(() => null)));
  let histories = (await load(24)).filter(Boolean);
  let hours = 24;
  const known = Math.max(0, ...histories.map(hoursKnown));
  if (known < 6) {
    hours = known <= 1 ? 1 : 6;
    histories = (await load(hours)).filter(Boolean);
  }

  model.hours = hours;
  model.histories = new Map(histories.map(h => [h.chainId, h]));
}

/** Reloads a chain shortly after it changes. One request per chain at a time keeps responses in order. */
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
      // Errors are ignored: the event stream detects outages, and the next change retries.
      const detail = await get(of({ name })).catch(() => null);
      if (this.#due.get(name) !== turn) return;                   // the dashboard was restarted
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
