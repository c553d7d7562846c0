// The dashboard's data: the latest state of every item, as reported by the service.

import { Freshness } from './freshness.js';
import { withStatuses } from './incidents.js';
import { RateMeter } from './rate.js';
import { isEnded, isProblem, isUnread, peerStatus } from './labels.js';

export const endedMax = 8;        // ended ranges that are loaded; events add those that end later
export const chainsShown = 6;     // panels of a folded list
export const peersInEvents = 128; // per chain; from LiveSource.cs
export const allLists = ['chains', 'nodes', 'peers', 'ranges'];

/** True if the chains' panels are folded. Details are then loaded only for the chains on the screen. */
export const areMany = chains => chains.length > chainsShown + 1;

const byName = new Intl.Collator('en', { numeric: true });

/** Placeholder details for a chain whose details are not loaded. */
export const withoutDetails = chain => ({
  chain,
  isPlaceholder: true,
  genesis: { number: 0 },
  anchors: [],
  islands: [],
  islandCount: 0,
  sources: chain.sources ?? [],
  reorganisations: [],
});

const idOf = item => item.peerId ?? item.id ?? item.name;
const newest = (a, b) => (a.id.split('-')[1] < b.id.split('-')[1] ? 1 : -1);
const verdictId = Symbol('verdict');

/** A health status whose incident has no ID stands in for one that the gateway cannot read. The heartbeat reports that too. */
const isSubstitute = verdict => verdict.troubles[0]?.id === 0;

/** Returns the items of a loaded list by ID. Newer events, and last known values where a grain did not respond, are kept. */
function merge(known, loaded, updated, isPlaceholder) {
  const merged = new Map(loaded.filter(item => !updated.has(idOf(item)))
    .map(item => [idOf(item), isPlaceholder(item) ? known.get(idOf(item)) ?? item : item]));
  for (const id of updated) if (known.has(id)) merged.set(id, known.get(id));
  return merged;
}

export class Model {
  status = null;                  // null until the gateway has returned one
  freshness = new Freshness();
  details = new Map();            // by chain id: { chain, genesis, anchors, islands, islandCount, sources, ... }
  histories = new Map();          // by chain id
  hours = 24;                     // period that the histories cover
  jobs = new Map();               // by chain id: { targets, states }
  blocked = [];
  totals = {};                    // by list: the number of items in the service, of which the page may have loaded fewer
  unavailable = allLists;         // names of the lists that are not loaded
  rollout = null;                 // progress of the latest rolling restart
  streams = null;                 // { items, isPartial, loadedAt } of the open streams, once they are loaded
  chainsWithPanel = new Set();    // ids of the chains whose panel is rendered
  chainsWithRow = new Set();      // ids of the chains of which a node is rendered
  #isCluster = false;             // according to the heartbeat
  #verdict = null;
  #incidents = [];                // newest first, each with its status
  #ranges = new Map();
  #peers = new Map();
  #nodes = new Map();
  #pendingRequests = new Set();         // one set per in-flight request: ids updated by events since it was sent
  #clockOffset = 0;
  #rates = new Map();             // by chain id: of its newest stored block

  /** Time by the service's clock, in milliseconds. */
  now() {
    return Date.now() + this.#clockOffset;
  }

  /** Returns null if an item is current; otherwise its age in seconds, which is Infinity if unknown. */
  ageOf(kind, id) {
    // A feed learns a chain's ranges and peers from the chain, so it cannot list them as stale before it has read that.
    const isChainUnread = chainId => this.freshness.isUnread('chain', chainId);
    if (kind === 'range' && isChainUnread(this.#ranges.get(id)?.chainId)) return Infinity;
    if (kind === 'peer' && this.#peers.get(id)?.chains.some(isChainUnread)) return Infinity;
    return this.freshness.ageOf(kind, id) ?? this.#ageOfList(kind, id);
  }

  /** Returns the age of the list that holds an item, for the items that a heartbeat may omit. */
  #ageOfList(kind, id) {
    if (kind === 'node') return this.freshness.ageOf('nodes');
    if (kind !== 'peer' || this.#peers.size <= peersInEvents) return null;
    const ages = (this.#peers.get(id)?.chains ?? []).map(chainId => this.freshness.ageOf('chain', chainId));
    return ages.find(age => age !== null) ?? null;
  }

  /** Applies responses of the REST API. A part that is absent keeps its last known state. updated: see answer(). */
  load({ status, details = [], ranges, peers, nodes, unavailable = this.unavailable }, updated = new Set()) {
    this.unavailable = unavailable;
    if (status) {
      this.status = status;
      this.#clockOffset = Date.parse(status.now) - Date.now();
      if (status.verdict && !updated.has(verdictId)) this.verdict = status.verdict;

      // No event announces a chain that was removed by a restart.
      const removed = this.chains.filter(({ chainId }) => status.chains?.every(chain => chain.chainId !== chainId));
      for (const { chainId } of removed) this.remove('chain', chainId);
    }

    for (const detail of details) this.setDetail(detail);
    if (ranges) this.#ranges = merge(this.#ranges, ranges, updated, range => range.state === 'unknown');
    if (peers) this.#peers = merge(this.#peers, peers, updated, isUnread);
    if (nodes) this.#nodes = merge(this.#nodes, nodes, updated, node => node.chainId === 0);
  }

  /** Calls load() with the result of a request, and returns that result. */
  loadFrom(request) {
    return this.#watch(request, (parts, updated) => this.load(parts, updated));
  }

  get verdict() {
    return this.#verdict;
  }

  set verdict(verdict) {
    if (verdict && isSubstitute(verdict)) return;
    this.#verdict = verdict;
    this.incidents = this.#incidents;
  }

  get isCluster() {
    return this.#isCluster || Boolean(this.#verdict?.silos);
  }

  /** True unless every silo is known to have kept running, or to have stopped gracefully. */
  get mayHaveLostSilo() {
    const hasFailed = silo => ['lost', 'unreachable'].includes(silo.state) || silo.recentCrashes > 0;
    return this.isCluster && (this.#verdict?.silos?.some(hasFailed) ?? true);
  }

  get incidents() {
    return this.#incidents;
  }

  set incidents(all) {
    this.#incidents = withStatuses(all, this.#verdict);
  }

  get chains() {
    return [...this.details.values()].map(d => d.chain);
  }

  /** Among many chains, those with problems come first, the most severe on top. */
  get chainsByUrgency() {
    const chains = this.chains;
    if (!areMany(chains)) return chains;
    const affected = [...new Set((this.verdict?.troubles ?? []).filter(isProblem).map(t => t.chainId))];
    const rank = chain => affected.includes(chain.chainId)
      ? affected.indexOf(chain.chainId) : affected.length + Number(this.isHealthy(chain));
    return chains.map(chain => [rank(chain), chain]).sort(([a], [b]) => a - b).map(([, chain]) => chain);
  }

  isHealthy({ chainId, state, problem }) {
    return !problem && ['live', 'off'].includes(state)
      && !this.verdict?.troubles.some(t => t.chainId === chainId && isProblem(t));
  }

  /** Returns the chains that are in one of the sets of ids; all chains if there are few. */
  chainsIn(...sets) {
    const chains = this.chains;
    return areMany(chains) ? chains.filter(chain => sets.some(ids => ids.has(chain.chainId))) : chains;
  }

  nameOfChain(id) {
    return this.details.get(id)?.chain.name ?? `chain ${id}`;
  }

  /** Stores a chain's details. Chain events omit the values that change constantly. */
  setDetail(detail) {
    const { chainId, stored, problem } = detail.chain;
    const known = this.details.get(chainId);
    if (problem && known) return;   // keeps the last known state
    this.details.set(chainId, detail.isPlaceholder && known ? { ...known, chain: detail.chain } : detail);
    if (!this.#rates.has(chainId)) this.#rates.set(chainId, new RateMeter());
    if (stored) this.#rates.get(chainId).note(stored.number, this.now());
  }

  setRange(range) {
    this.#ranges.set(range.id, range);
  }

  setPeer(peer) {
    this.#peers.set(peer.peerId, peer);
  }

  setNode(node) {
    this.#nodes.set(node.name, node);
  }

  /** Returns the blocks stored per second for a chain, from ranges of every kind and new heads; null while unknown. */
  speedOf({ chainId, state, fetching }) {
    const fetched = [...this.#ranges.values()].filter(r => r.chainId === chainId && r.state === 'running')
      .reduce((sum, r) => sum + r.blocksPerSecond, fetching?.blocksPerSecond ?? 0);
    const added = state === 'live' ? this.#rates.get(chainId).at(this.now()) : 0;
    return added === null ? null : fetched + added;
  }

  /** Age of a node's newest block in seconds, by the clock where the chain is followed; null if it is not known. */
  lagOf(node) {
    if (this.ageOf('node', node.name) !== null) return null;
    return node.headAt ? Math.max(0, (this.now() - Date.parse(node.headAt)) / 1000) : node.lag;
  }

  /** Height of the newest block of a chain. Nodes get a signed block before it is stored here. */
  tipOf({ chainId, unsafe, stored }) {
    const newest = unsafe ?? stored;
    return newest && Math.max(newest.number, ...[...this.#nodes.values()]
      .filter(n => unsafe && n.chainId === chainId && n.state === 'atTip' && n.head).map(n => n.head.number));
  }

  /** Returns the most severe active problem of a node or of a chain itself; undefined if there is none. */
  problemOf({ name, chainId }, isNode) {
    return this.verdict?.troubles.find(t => isNode ? t.node === name : t.chainId === chainId && t.node === null);
  }

  /** True if the health status already contains this sentence, ignoring digits. */
  isShown(sentence) {
    const bare = text => text.replace(/[0-9]/g, '');
    const { text = '', troubles = [] } = this.verdict ?? {};
    return [text, ...troubles.map(t => t.text)].some(shown => bare(shown).includes(bare(sentence)));
  }

  /** Nodes with problems first, most severe on top; then by chain and name. */
  get nodes() {
    const affected = [...new Set((this.verdict?.troubles ?? []).map(t => t.node).filter(Boolean))];
    const place = new Map(affected.map((name, i) => [name, i]));
    const rank = node => place.get(node.name) ?? affected.length;
    const chains = new Map([...this.details.keys()].map((id, i) => [id, i]));
    const placeOfChain = node => chains.get(node.chainId) ?? -1;
    return [...this.#nodes.values()].sort((a, b) => rank(a) - rank(b)
      || placeOfChain(a) - placeOfChain(b) || byName.compare(a.name, b.name));
  }

  /** Returns how many items of a list the service has in addition to the loaded ones. */
  countUnloaded(list, loaded) {
    return Math.max(0, (this.totals[list] ?? 0) - loaded.length);
  }

  /** The open ranges, the most urgent first. */
  get openRanges() {
    return [...this.#ranges.values()].filter(r => !isEnded(r)).sort((a, b) => b.priority - a.priority || newest(a, b));
  }

  /** All known ranges that have ended, the latest end first. */
  get endedRanges() {
    const endOf = range => Date.parse(range.ended) || 0;
    return [...this.#ranges.values()].filter(isEnded).sort((a, b) => endOf(b) - endOf(a) || newest(a, b));
  }

  /** Usable peers first, and among them the configured ones. */
  get peers() {
    const order = { ok: 0, trouble: 1, out: 2 };
    return [...this.#peers.values()].sort(
      (a, b) => order[peerStatus(a)] - order[peerStatus(b)] || b.configured - a.configured || (a.peerId < b.peerId ? -1 : 1),
    );
  }

  /** Applies a live event. */
  receive(type, data) {
    const id = type === 'verdict' ? verdictId : idOf(data);
    for (const updated of this.#pendingRequests) updated.add(id);
    this.freshness.receiveValue(type, { verdict: 'all', chain: data.chainId }[type] ?? id);
    switch (type) {
      case 'chain': this.setDetail(withoutDetails(data)); break;
      case 'range': this.setRange(data); break;
      case 'peer': this.setPeer(data); break;
      case 'node': this.setNode(data); break;
      case 'verdict': this.verdict = data; break;
      case 'gone': this.remove(data.kind, data.id); break;
      case 'heartbeat':
        this.freshness.receiveHeartbeat(data);
        this.#isCluster = data.cluster === true;
        if (this.status === null) this.#clockOffset = Date.parse(data.at) - Date.now();
        break;
    }
  }

  /** Returns the response to a request, and applies it unless a live event has updated the same item in the meantime. */
  answer(request, take) {
    return this.#watch(request, (thing, updated) => updated.has(idOf(thing)) || take(thing));
  }

  async #watch(request, take) {
    const updated = new Set();
    this.#pendingRequests.add(updated);
    try {
      const result = await request;
      take(result, updated);
      return result;
    } finally {
      this.#pendingRequests.delete(updated);
    }
  }

  /** Removes an item that the service no longer has. */
  remove(kind, id) {
    if (kind === 'chain') this.details.delete(Number(id));
    ({ range: this.#ranges, node: this.#nodes, peer: this.#peers })[kind]?.delete(id);
  }
}
