// Builds answers of the gateway, in the form that tests/Vectors/rest/answers.txt records.

export const day = 86_400;

const hex = (seed, digits) => {
  let text = '', n = seed >>> 0;
  while (text.length < digits) {
    n = Math.imul(n ^ 0x9e3779b9, 0x85ebca6b) >>> 0;
    text += n.toString(16).padStart(8, '0');
  }
  return text.slice(0, digits);
};

export const hash = number => `0x${hex(number + 7, 64)}`;
export const block = number => ({ number, hash: hash(number) });

/** Returns the timestamp that many seconds before now. */
export const ago = (now, seconds) => new Date(now - seconds * 1000).toISOString();

/** A chain in full. islands: [first, last] pairs, ascending. */
export function chain(now, given) {
  const { islands = [], lag = 2, sources = [], reorganisations = [], genesis = 0, ...rest } = given;
  const top = islands.at(-1)?.[1] ?? null;
  const newest = given.newest ?? top;
  delete rest.newest;
  return {
    chain: {
      chainId: 10, name: 'op-mainnet', stored: top === null ? null : block(top), safe: null, localSafe: null, finalized: null,
      blocks: islands.reduce((sum, [first, last]) => sum + last - first + 1, 0), anchors: 1, openRanges: 0, peers: 0,
        usablePeers: 0,
      problem: null, state: 'live', note: null,
      unsafe: newest === null ? null : { ...block(newest), timestamp: Math.floor(now / 1000 - lag) },
      storedAt: top === null ? null : ago(now, lag),
      from: islands.at(-1)?.[0] ?? null, missing: 0, lag, sourceAnswers: sources.length > 0 ? true : null,
      signer: { address: `0x${hex(5, 40)}`, from: 'network', readAt: null },
      store: { blocks: 0, bytes: 0, freeBytes: 2e12, daysLeft: null, keep: null, pruning: null, problem: null }, stateSync: null,
        ...rest,
    },
    genesis: block(genesis), anchors: [{ ...block(genesis), rank: 'configured' }],
    islands: islands.map(([first, last]) => ({ first, last })), islandCount: islands.length,
    sources, reorganisations, openRanges: [], peers: [], usablePeers: [],
  };
}

function servingOf(state, lag) {
  if (state === 'unreachable') return 'unreachable';
  if (lag === null) return 'noHead';
  return lag > 60 ? 'behind' : 'serving';
}

export function node(now, given) {
  const { number = 1_000, lag = 2, ...rest } = given;
  return {
    name: 'node-1', chainId: 10, kind: 'engine', address: 'http://10.0.0.21:8551', syncMode: 'consensus-layer', configured: true,
    state: 'atTip', note: null, since: ago(now, 3 * day), head: number === null ? null : block(number),
      top: block(given.top ?? number ?? 0),
    behind: number === null ? null : Math.max(0, (given.top ?? number) - number), lag, blocksPerSecond: 0.5, checksHeads: false,
    version: 'op-reth 2.3.0', headAt: lag === null ? null : ago(now, lag), serving: servingOf(rest.state, lag), ...rest,
    ...(given.top === undefined ? {} : { top: block(given.top) }),
  };
}

export function range(now, given) {
  const { first, last, began = 600, ended = null, ...rest } = given;
  return {
    id: `10-0198${hex(first + last, 28)}`, chainId: 10, first, last, state: 'running', stored: 0, total: last - first + 1,
      bytes: 0,
    cursor: null, inFlight: 0, quarantined: 0, stall: null, blocksPerSecond: 0, bytesPerSecond: 0,
    timeLeft: { lowSeconds: null, highSeconds: null, unknown: null }, shares: [], began: ago(now, began),
    ended: ended === null ? null : ago(now, ended), deadline: null, priority: 0, missing: [], contradictions: [], ...rest,
  };
}

export function peer(now, given) {
  return {
    peerId: `16Uiu2HAm${hex(given.seed ?? 1, 44)}`, addresses: ['/ip4/10.0.0.7/tcp/9222'], chains: [10], configured: false,
      connected: true,
    protected: false, rate: 4, state: 'ok', agent: 'op-node/v1.19.0', score: 12.5, bannedUntil: null, restingUntil: null,
      inFlight: 0,
    requests: 0, ok: 0, notFound: 0, rateLimited: 0, timeouts: 0, failed: 0, malformed: 0, rejected: 0, bytes: 0, ranges: [],
      ledger: [],
    ...given,
  };
}

let lastId = 0;

/** Resets the incident counter: each request rebuilds its scene, and an incident must keep its id. */
export const resetIncidentIds = () => { lastId = 0; };

/** began and ended are in seconds before now; ended is null while it is open. */
export function incident(now, given) {
  const { began, ended = null, ...rest } = given;
  return {
    id: ++lastId, code: 'nodeUnreachable', level: 'warning', chainId: 10, node: null, range: null, peer: null, text: '',
      advice: null,
    ...rest, began: ago(now, began), ended: ended === null ? null : ago(now, ended),
  };
}

/** delay: the catch-up text, shown when there is no problem. */
export function verdict(troubles, delay = null) {
  const order = { critical: 0, warning: 1, notice: 2 };
  const count = new Set(troubles.filter(t => t.level !== 'notice').map(t => t.cause ?? t.id)).size;
  return {
    ok: count === 0, state: count > 0 ? 'notWell' : delay ? 'catchingUp' : 'well', count,
    text: count === 0 ? delay ?? 'Healthy.' : count === 1 ? 'Unhealthy: 1 problem.' : `Unhealthy: ${count} problems.`,
    troubles: [...troubles].sort((a, b) => order[a.level] - order[b.level]),
  };
}

/**
 * Returns a function that builds a chain's history in 288 steps. hours: how far back data exists. bumps: the
 * anomalies, [{ from, to, lag, speed, node }], in seconds before now; without a node, one applies to the chain.
 */
export function history(now, { chainId = 10, hours = 24, speed = 0.5, lag = 2, nodes = [], bumps = [] }) {
  return { chainId, at: wanted => steps(now, wanted, { chainId, hours, speed, lag, nodes, bumps }) };
}

function steps(now, wanted, { chainId, hours, speed, lag, nodes, bumps }) {
  const count = 288, stepSeconds = wanted * 12.5, start = now - count * stepSeconds * 1000;
  const values = (usual, key, name, spread) => Array.from({ length: count }, (_, i) => {
    const before = (count - i) * stepSeconds;
    if (before > hours * 3_600) return null;
    const bump = bumps.find(b => b[key] !== undefined && (b.node ?? null) === name && before <= b.from && before > b.to);
    const noise = 1 + spread * (((Math.imul(i + usual * 31 + (name?.length ?? 0) * 7 + 1,
      2_654_435_761) >>> 16) % 100) / 100 - 0.5);
    if (!bump) return Math.round(usual * noise * 100) / 100;
    return typeof bump[key] === 'function' ? bump[key]((bump.from - before) / (bump.from - bump.to)) : bump[key];
  });
  return {
    chainId, start: new Date(start).toISOString(), stepSeconds, blocksPerSecond: values(speed, 'speed', null, 0.04),
    lag: values(lag, 'lag', null, 0.5), nodes: nodes.map(name => ({ name, lag: values(lag + 0.3, 'lag', name, 0.6) })),
  };
}
