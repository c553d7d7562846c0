// What the page knows: the latest state of every thing, as the service told it.

import { standingsOf } from './incidents.js';
import { Pace } from './rate.js';
import { isEnded, standing } from './labels.js';

export const endedMax = 8;        // ranges that ended, and are shown

const byName = new Intl.Collator('en', { numeric: true });

export class Model {
  status = null;
  details = new Map();            // by chain id: { chain, genesis, anchors, islands, islandCount, sources, ... }
  histories = new Map();          // by chain id
  hours = 24;                     // that the histories go back
  jobs = new Map();               // by chain id: { targets, states }
  blocked = [];
  #verdict = null;
  #incidents = [];                // newest first, with how each stands
  #ranges = new Map();
  #peers = new Map();
  #nodes = new Map();
  #questions = new Set();         // of sets: ids of what was heard of since a question was asked
  #clockOffset = 0;
  #paces = new Map();             // by chain id: of its newest stored block

  /** Time by the service's clock, in milliseconds. */
  now() {
    return Date.now() + this.#clockOffset;
  }

  /** A whole picture, as the REST interface gives it. */
  load({ status, details, ranges, peers, nodes }) {
    this.status = status;
    this.verdict = status.verdict ?? null;
    this.#clockOffset = Date.parse(status.now) - Date.now();
    for (const detail of details) this.setDetail(detail);
    this.#ranges = new Map(ranges.map(r => [r.id, r]));
    this.#peers = new Map(peers.map(p => [p.peerId, p]));
    this.#nodes = new Map(nodes.map(n => [n.name, n]));
  }

  get verdict() {
    return this.#verdict;
  }

  set verdict(verdict) {
    this.#verdict = verdict;
    this.incidents = this.#incidents;
  }

  get incidents() {
    return this.#incidents;
  }

  set incidents(all) {
    this.#incidents = standingsOf(all, this.#verdict);
  }

  get chains() {
    return [...this.details.values()].map(d => d.chain);
  }

  nameOfChain(id) {
    return this.details.get(id)?.chain.name ?? `chain ${id}`;
  }

  /** Events of a chain leave out what changes all the time. */
  setDetail(detail) {
    const { chainId, stored } = detail.chain;
    this.details.set(chainId, detail);
    if (!this.#paces.has(chainId)) this.#paces.set(chainId, new Pace());
    if (stored) this.#paces.get(chainId).note(stored.number, this.now());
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

  /** Blocks of a chain that are stored a second at the moment: by its ranges, and new ones. Null while that is not known. */
  speedOf({ chainId, state }) {
    const fetched = [...this.#ranges.values()].filter(r => r.chainId === chainId && r.state === 'running')
      .reduce((sum, r) => sum + r.blocksPerSecond, 0);
    const added = state === 'live' ? this.#paces.get(chainId).at(this.now()) : 0;
    return added === null ? null : fetched + added;
  }

  /** Age of a node's newest block in seconds, by the clock where the chain is followed; null if it is not known. */
  lagOf(node) {
    return node.headAt ? Math.max(0, (this.now() - Date.parse(node.headAt)) / 1000) : node.lag;
  }

  /** Height of the newest block of a chain. Nodes get a signed block before it is stored here. */
  tipOf({ chainId, unsafe, stored }) {
    const newest = unsafe ?? stored;
    return newest && Math.max(newest.number, ...[...this.#nodes.values()]
      .filter(n => unsafe && n.chainId === chainId && n.state === 'atTip' && n.head).map(n => n.head.number));
  }

  /** The worst that the verdict has about a node, or about a chain itself; undefined if there is nothing. */
  troubleOf({ name, chainId }, isNode) {
    return this.verdict?.troubles.find(t => isNode ? t.node === name : t.chainId === chainId && t.node === null);
  }

  /** True if an open incident has the cause of another one: then the head of the page has told it for all. */
  isShared({ id, cause, standing }) {
    return standing === 'open' && Boolean(cause) && this.verdict.troubles.some(t => t.cause === cause && t.id !== id);
  }

  /** True if the verdict says the same, whatever its figures are. */
  isTold(sentence) {
    const bare = text => text.replace(/[0-9]/g, ''), { text = '', troubles = [] } = this.verdict ?? {};
    return [text, ...troubles.map(t => t.text)].some(told => bare(told).includes(bare(sentence)));
  }

  /** Those of which the verdict speaks first, the worst on top; then by chain and name. */
  get nodes() {
    const told = [...new Set((this.verdict?.troubles ?? []).map(t => t.node).filter(Boolean))],
      place = new Map(told.map((name, i) => [name, i]));
    const rank = node => place.get(node.name) ?? told.length;
    const chains = [...this.details.keys()];
    return [...this.#nodes.values()].sort((a, b) => rank(a) - rank(b)
      || chains.indexOf(a.chainId) - chains.indexOf(b.chainId) || byName.compare(a.name, b.name));
  }

  /** Open ranges, the most urgent first, then the latest that ended. */
  get ranges() {
    const newest = (a, b) => (a.id.split('-')[1] < b.id.split('-')[1] ? 1 : -1);
    const all = [...this.#ranges.values()];
    const open = all.filter(r => !isEnded(r)).sort((a, b) => b.priority - a.priority || newest(a, b));
    return [...open, ...all.filter(isEnded).sort(newest).slice(0, endedMax)];
  }

  /** Those that can be asked first, and of them the ones that the configuration names. */
  get peers() {
    const order = { ok: 0, trouble: 1, out: 2 };
    return [...this.#peers.values()].sort(
      (a, b) => order[standing(a)] - order[standing(b)] || b.configured - a.configured || (a.peerId < b.peerId ? -1 : 1),
    );
  }

  /** An event of the stream about one thing. */
  hear(type, data) {
    const id = data.peerId ?? data.id ?? data.name;
    for (const heard of this.#questions) heard.add(id);
    switch (type) {
      case 'range': this.setRange(data); break;
      case 'peer': this.setPeer(data); break;
      case 'node': this.setNode(data); break;
      case 'verdict': this.verdict = data; break;
      case 'gone': this.remove(data.kind, data.id); break;
    }
  }

  /** Takes the answer to a request that has just been sent. What the stream has told of the same thing meanwhile is newer. */
  async answer(request, take) {
    const heard = new Set();
    this.#questions.add(heard);
    try {
      const thing = await request;
      if (!heard.has(thing.peerId ?? thing.id ?? thing.name)) take(thing);
    } finally {
      this.#questions.delete(heard);
    }
  }

  /** Something was removed or forgotten. */
  remove(kind, id) {
    ({ range: this.#ranges, node: this.#nodes, peer: this.#peers })[kind]?.delete(id);
  }
}
