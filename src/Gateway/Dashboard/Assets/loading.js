// Loads the initial snapshot, and the data that live events omit.

import { get } from './gateway.js';
import { hoursKnown } from './curve.js';
import { allLists, endedMax, withoutDetails } from './model.js';

const pageMax = 200;              // maximum page size of the API
const nodesMax = 4_096;           // maximum number of nodes
const streamsMax = 1_000;
const blockedMax = 1_000;
const incidentsMax = 200;
const detailDelay = 400;          // ms between a chain's change and its reload; the service polls once per second
const retryDelay = 3_000;

const of = chain => `v1/chains/${encodeURIComponent(chain.name)}`;

/** Loads pages until the list ends or has that many items. Returns them with the service's total. */
async function all(path, most) {
  const items = [];
  let total;
  for (let cursor = ''; items.length < most;) {
    const page = await get(`${path}limit=${pageMax}${cursor}`);
    items.push(...page.items);
    ({ total } = page);
    if (!page.next) break;
    cursor = `&cursor=${encodeURIComponent(page.next)}`;
  }

  return { items, total };
}

/** Loads the status. If the gateway responds but cannot read it, the result is empty, and the heartbeat has the cause. */
async function loadStatus() {
  try {
    const status = await get('v1/status');
    return { status, nodes: status.nodes, details: status.chains.map(withoutDetails) };
  } catch (error) {
    if (error.code !== 'unavailable' && error.status !== 504) throw error;
    return {};
  }
}

/** Loads the lists. A list that fails is absent from the result, and named in 'unavailable'. */
async function loadLists(model, status) {
  const unavailable = new Set();
  const optional = (name, request) => request.catch(() => {
    unavailable.add(name);
  });
  const chains = model.chainsIn(model.chainsWithPanel).filter(chain => !chain.problem);
  const [details, open, ended, peers, nodes] = await Promise.all([
    Promise.all(chains.map(chain => optional('stored blocks', loadDetail(model, chain)))),
    optional('ranges', all('v1/ranges?state=open&', pageMax)),
    optional('ranges', get(`v1/ranges?state=ended&limit=${endedMax}`)),
    optional('peers', all('v1/peers?', pageMax)),
    status.nodes ? undefined : optional('nodes', all('v1/nodes?', nodesMax)),
  ]);

  // The route lists the ranges that began last, and events add those that ended last.
  const ranges = open && ended && [...model.endedRanges, ...open.items, ...ended.items];

  // The events keep a short list of peers complete, so its total would only become outdated.
  if (peers) model.totals.peers = peers.total > peers.items.length ? peers.total : 0;
  return {
    details: details.filter(Boolean), ranges, peers: peers?.items, nodes: nodes?.items, unavailable: [...unavailable].sort(),
  };
}

const loadDetail = (model, chain) => model.freshness.track('chain', chain.chainId, get(of(chain)));

/** Loads all items into the model. Resolves to { lists } once the status is loaded, where lists is the promise of the rest. */
export async function loadSnapshot(model) {
  const { status } = await model.loadFrom(loadStatus());
  model.unavailable = status ? model.unavailable.filter(name => !['chains', 'nodes'].includes(name)) : allLists;
  return { lists: status ? model.loadFrom(loadLists(model, status)) : null };
}

/** Loads incidents, the blocklist, syncs, states and the number of ended ranges. A failed request keeps the previous data. */
export async function loadRest(model) {
  const keep = (kind, id, request, take) => model.freshness.track(kind, id, request).then(take, () => {});
  const chains = model.chainsIn(model.chainsWithPanel);
  for (const id of model.jobs.keys()) {
    if (!chains.some(chain => chain.chainId === id)) model.jobs.delete(id);
  }
  await Promise.all([
    keep('incidents', 'all', get(`v1/incidents?limit=${incidentsMax}`), page => {
      model.incidents = page.items;
      model.totals.incidents = page.total;
    }),
    keep('blocked', 'all', all('v1/blocked?', blockedMax), page => {
      model.blocked = page.items;
      model.totals.blocked = page.total;
    }),
    keep('endedRanges', 'all', get('v1/ranges?state=ended&limit=1'), page => {
      model.totals.endedRanges = page.total;
    }),
    ...chains.map(chain => keep(
      'jobs', chain.chainId, Promise.all([get(`${of(chain)}/targets`), get(`${of(chain)}/states`)]),
      ([targets, states]) => model.jobs.set(chain.chainId, { targets: targets.items, states: states.items }))),
  ]);
}

/** Loads the progress of the rolling restart, which has no live event. A failed request keeps the previous data. */
export async function loadRollout(model) {
  model.rollout = await model.freshness.track('rollout', 'all', get('v1/fleet/turn')).catch(() => model.rollout);
}

/** Loads the open streams, which have no live event. A failed request keeps the previous data. */
export async function loadStreams(model) {
  const { items } = await model.freshness.track('streams', 'all', all('v1/streams?', streamsMax + 1)).catch(() => ({}));
  if (items) model.streams = { items: items.slice(0, streamsMax), isPartial: items.length > streamsMax, loadedAt: model.now() };
}

/** Loads the rate and lag history: a day, or fewer hours if little is recorded, so that it fills the chart. */
export async function loadHistories(model) {
  const chains = model.chainsIn(model.chainsWithPanel, model.chainsWithRow);
  const load = hours => Promise.all(chains.map(chain =>
    model.freshness.track('history', chain.chainId, get(`${of(chain)}/history?hours=${hours}`)).catch(() => null)));
  let histories = (await load(24)).filter(Boolean);
  let hours = 24;
  const known = Math.max(0, ...histories.map(hoursKnown));
  if (known < 6) {
    hours = known <= 1 ? 1 : 6;
    histories = (await load(hours)).filter(Boolean);
  }

  if (histories.length === 0) return;   // keeps the previous charts
  model.hours = hours;
  model.histories = new Map(histories.map(h => [h.chainId, { ...h, loadedAt: model.now() }]));
}

/** Reloads a chain shortly after it changes. One request per chain at a time keeps responses in order. */
export class Refresher {
  #due = new Map();               // chain name -> { timer, again }: whether it changed since it was asked for
  #model;
  #changed;

  /** model() returns the page's model; changed() is called after each reload. */
  constructor(model, changed) {
    this.#model = model;
    this.#changed = changed;
  }

  ask(name, delay = detailDelay) {
    if (this.#due.has(name)) {
      this.#due.get(name).again = true;
      return;
    }

    const turn = { again: false };
    this.#due.set(name, turn);
    turn.timer = setTimeout(async () => {
      turn.again = false;
      const model = this.#model();
      const chain = model.chains.find(known => known.name === name) ?? { name };
      const detail = await loadDetail(model, chain).catch(() => null);
      if (this.#due.get(name) !== turn) return;                   // the dashboard was restarted
      this.#due.delete(name);
      if (detail) model.setDetail(detail);
      this.#changed();
      if (!detail && model.details.has(chain.chainId)) this.ask(name, retryDelay);
      else if (turn.again) this.ask(name);
    }, delay);
  }

  stop() {
    for (const turn of this.#due.values()) clearTimeout(turn.timer);
    this.#due.clear();
  }
}
