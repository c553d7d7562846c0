// Tones and labels for the dashboard. No DOM access, so that tests can call these functions.

import { abbreviateIds, about, count, left, moment, percent, plural, short, words } from './format.js';

export const isEnded = range => !['running', 'paused', 'unknown'].includes(range.state);

export const isStalled = range => range.state === 'running' && range.stall !== null;

export const peerName = id => /^(rpc|eth|node):/.test(id) ? id : short(id, 4, 8);

/** A range whose grain did not respond has only its ID. */
export const rangeName = range =>
  range.state === 'unknown' ? short(range.id, 8, 6) : `${count(range.first)} – ${count(range.last)}`;

/** True for the placeholder of a peer whose grain did not respond. The text is from GrainReportReader.cs. */
export const isUnread = peer => peer.state.startsWith('Status is unavailable');

export const isProblem = incident => incident.level !== 'notice';

export const levelTone = { critical: 'bad', warning: 'warn', notice: 'busy' };

/** Returns a node's block facts as label and text pairs. Each fact is independent of the others. */
export function describeFacts({ facts }) {
  const describe = (fact, hasTime) => fact && [
    fact.block && `block ${count(fact.block.number)}`, fact.note, hasTime && `since ${moment(new Date(fact.since))}`,
  ].filter(Boolean).join(', ');
  return [
    ['Reported head', describe(facts?.named, false)],
    ['Executed head', describe(facts?.executed, false)],
    ['Rejected as invalid', describe(facts?.refused, true)],
    ['Unavailable', describe(facts?.untold, true)],
  ];
}

const nodeStates = {
  starting: ['plain', 'starting'],
  syncing: ['busy', 'syncing'],
  atTip: ['good', 'at the tip'],
  ahead: ['busy', 'ahead'],
  waiting: ['busy', 'waiting'],
  unreachable: ['bad', 'unreachable'],
  refusing: ['bad', 'refusing'],
  stopped: ['bad', 'stopped'],
  paused: ['plain', 'paused'],
};

const chainStates = {
  off: ['plain', 'not followed'],
  waiting: ['busy', 'waiting'],
  behind: ['busy', 'behind'],
  caughtUp: ['busy', 'caught up'],
  live: ['good', 'live'],
};

/** An active problem sets the tone, so that each row agrees with the overall health status. */
const withProblem = ([tone, word], problem) => [problem && isProblem(problem) ? levelTone[problem.level] : tone, word];

/** Returns the tone and label of a node's state; unknown states are shown as is. problem: its active problem, if any. */
export function nodeState({ state, driver, serving, behind }, trouble) {
  if (state === 'standby') {
    return withProblem([serving === 'behind' ? 'busy' : 'good', driver === 'observe' ? 'observed' : 'standby'], trouble);
  }

  if (state === 'waiting' && driver === 'observe' && behind > 0) return withProblem(['busy', 'stalled'], trouble);
  if (state === 'paused' && serving === 'unreachable') return withProblem(['plain', 'paused, unreachable'], trouble);
  return withProblem(nodeStates[state] ?? ['plain', words(state)], trouble);
}

/** Returns the tone and label of a chain's state. */
export function chainState({ state, problem }, incident) {
  if (problem) return withProblem(['bad', 'unavailable'], incident);
  if (incident?.code === 'chainSilent') return withProblem(['bad', 'stalled'], incident);
  return withProblem(chainStates[state] ?? ['plain', words(state ?? 'unknown')], incident);
}

/** Returns the tone, label and description of a range. */
export function rangeState(range) {
  const shown = range.stall?.code === 'pruned' ? 'pruned' : range.state;
  const name = isStalled(range) ? 'stalled' : words(shown);
  const tone =
    { running: isStalled(range) ? 'warn' : 'busy', paused: 'plain', cancelled: 'plain', unknown: 'plain',
      complete: range.stall ? 'warn' : 'good' }[range.state] ?? 'bad';
  const sentence =
    range.stall?.text
    ?? {
      complete: 'Every block is stored and linked to the trusted one.',
      running: range.blocksPerSecond > 0 ? 'Fetching blocks.' : 'Waiting for blocks.',
      paused: 'Nothing is fetched until it is resumed.',
      cancelled: 'Stored blocks are kept.',
    }[range.state]
    ?? `Ended: ${words(range.state)}.`;
  return [tone, name, sentence];
}

/** Returns the next step for a range that will not complete by itself: 'peer', 'again' or null. */
export function nextStepOf(range) {
  if (isStalled(range)) return ['noPeers', 'nobodyHasHeight', 'rateLimited'].includes(range.stall.code) ? 'peer' : null;
  return isEnded(range) && (range.state !== 'complete' || range.stall?.code === 'pruned') ? 'again' : null;
}

/** Marks the ranges whose stall reason an earlier range already shows, because many ranges often share one. */
export function withReasons(ranges) {
  const shown = new Set();
  return ranges.map(range => {
    const reason = isStalled(range) ? `${range.chainId} ${range.stall.code}` : null;
    const isRepeat = shown.has(reason);
    if (reason) shown.add(reason);
    return { range, isRepeat };
  });
}

/** Returns the tone, label and details of a sync to a block. */
export function targetState(target) {
  const [tone, name] = {
    running: ['busy', 'running'],
    complete: ['good', 'complete'],
    sourcesFailed: ['bad', target.note ? 'failed' : 'no source has it'],
    deadlinePassed: ['bad', 'deadline passed'],
    contradicted: ['bad', 'not of this chain'],
  }[target.state] ?? ['plain', words(target.state)];
  const asked =
    target.state === 'running' && target.asked.length > 0 ? `${plural(target.asked.length, 'source')} tried so far.` : '';
  return [tone, name, target.note ?? asked];
}

/** Returns the tone, label and details of a state fetch. */
export function stateState(state) {
  const tone = { running: state.converges === false ? 'warn' : 'busy', complete: 'good', failed: 'bad' }[state.state] ?? 'plain';
  const remaining = state.state === 'running' ? left(state.timeLeft) : null;
  const name = { running: `${percent(state.share, 1)} %`, complete: 'stored' }[state.state] ?? words(state.state);
  return [
    tone,
    name,
    [remaining && `${remaining} left.`, state.note ?? (remaining ? null : state.timeLeft.unknown)].filter(Boolean).join(' '),
  ];
}

/** Returns a peer's status class: 'ok', 'trouble' or 'out' (banned or blocked). */
export function peerStatus(peer) {
  if (peer.state === 'banned' || peer.state === 'blocked') return 'out';
  return peer.state === 'ok' && peer.connected ? 'ok' : 'trouble';
}

const forever = 100 * 365 * 86_400;

/** Returns the tone, label and details of a peer. */
export function peerState(peer, now) {
  const during = date => {
    const seconds = date ? (Date.parse(date) - now) / 1000 : Infinity;
    return seconds > forever ? 'until lifted' : `for ${about(seconds)}`;
  };
  if (isUnread(peer)) return ['plain', 'unknown', ''];
  if (peerStatus(peer) === 'out') return ['bad', peer.state, during(peer.bannedUntil)];
  if (peer.gossipOnly && peer.connected) return ['good', 'gossip only', 'does not serve missing blocks'];
  if (peer.restingUntil && Date.parse(peer.restingUntil) > now) return ['warn', 'cooldown', during(peer.restingUntil)];
  if (peer.state === 'ok' || peer.state === 'resting') {
    return peer.connected ? ['good', 'ok', ''] : ['plain', 'not connected', ''];
  }
  return ['warn', 'problem', peer.state];
}

/** Formats the end of a block or a ban. */
export const describeUntil = until =>
  until && Date.parse(until) < 8e12 ? `until ${moment(new Date(until))}` : 'until unblocked';

/** Counts the peers that are folded away. Unusable peers are listed last, so they are the first to be hidden. */
export function describeFoldedPeers(peers) {
  const kinds = [
    [peers.filter(peer => peer.advice).length, 'failing'],
    [peers.filter(peer => peerStatus(peer) === 'out').length, 'banned or blocked'],
  ];
  const details = kinds.filter(([n]) => n > 0).map(([n, kind]) => `${count(n)} of them ${kind}`);
  return [`${count(peers.length)} more`, ...details].join(', ');
}

/** Summarizes how many peers can serve missing blocks. */
export const describePeers = (usable, total, gossipOnly) =>
  `${count(usable)} of ${plural(total, 'peer')} usable${gossipOnly > 0 ? `, ${count(gossipOnly)} gossip only` : ''}`;

/** Summarizes the peer list. Like the chains and 'opsync status', it does not count the fleet's own nodes as peers. */
export function summarizePeers(all) {
  const peers = all.filter(p => !p.peerId.startsWith('node:'));
  const nodes = all.length - peers.length;
  const connected = peers.filter(p => peerStatus(p) === 'ok');
  const gossipOnly = connected.filter(p => p.gossipOnly).length;
  return [
    peers.length > 0 && describePeers(connected.length - gossipOnly, peers.length, gossipOnly),
    nodes > 0 && `${plural(nodes, 'node')} of the fleet`,
  ].filter(Boolean).join('; ');
}

/** Describes a peer's misbehavior; empty if there is none. */
export function describeMisbehavior(peer) {
  const did = [
    [peer.rejected, 'wrong block'],
    [peer.malformed, 'malformed response'],
  ]
    .filter(([n]) => n > 0)
    .map(([n, what]) => plural(n, what));
  return did.length > 0 ? `sent ${did.join(' and ')}` : '';
}

/** Joins names with commas and a final "and". */
export const listed = names => names.length < 2 ? names.join('') : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;

/** Explains why a chain's safe or finalized head is unknown or delayed; empty if there is no such reason. */
export function describeHeads(chain, sources) {
  if (sources.length === 0 && !chain.safe && !chain.finalized && chain.state !== 'off') {
    return 'No trusted source is configured, so safe and finalized heads are unknown.';
  }

  const ignored = sources.filter(source => source.problem).length;
  const waiting = chain.safe && chain.localSafe ? chain.localSafe.number - chain.safe.number : 0;
  return [
    ignored > 0 && `${count(ignored)} of ${plural(sources.length, 'trusted source')} ignored.`,
    waiting > 0 && `${plural(waiting, 'block')} above the safe one wait for other chains.`,
    chain.finalityWait,
  ].filter(Boolean).join(' ');
}

/** Returns the label of the charts' period. */
export const periodName = hours => hours === 1 ? 'last hour' : `last ${hours} hours`;

const diskDaysShownMax = 400;     // days until the disk is full; longer estimates are not shown

export const atTipLagMax = 10;    // seconds; a node with less lag counts as at the tip, even while it is busy

/** How many nodes are at the tip, in a sentence. lagOf(node) gives the age of its newest block in seconds, or null. */
function fleetSentence(nodes, lagOf) {
  const isBusy = n => ['starting', 'syncing', 'waiting', 'standby'].includes(n.state);
  const isThere = n => !n.keptAt && (n.state === 'atTip' || (isBusy(n) && (lagOf(n) ?? Infinity) < atTipLagMax));
  const atTip = nodes.filter(isThere).length;
  const of = state => nodes.filter(n => n.state === state).length;
  const kept = nodes.filter(n => n.keptAt && n.state !== 'paused').length;
  const others = [['ahead', of('ahead')], ['paused', of('paused')], ['kept behind', kept]].filter(([, n]) => n > 0);
  if (nodes.length === 1) return `The node is ${atTip ? 'at the tip' : others[0]?.[0] ?? 'not at the tip'}.`;
  if (atTip === nodes.length) return `All ${count(atTip)} nodes are at the tip.`;
  const first = `${atTip === 0 ? 'None' : count(atTip)} of ${count(nodes.length)} nodes ${atTip < 2 ? 'is' : 'are'} at the tip`;
  return `${[first, ...others.map(([state, n]) => `${count(n)} ${n === 1 ? 'is' : 'are'} ${state}`)].join(', ')}.`;
}

function healthTone({ state, ok, troubles }) {
  if (state === 'catchingUp') return 'busy';
  if (ok) return 'good';
  return troubles.some(t => t.level === 'critical') ? 'bad' : 'warn';
}

const dimmed = 'Dimmed values are not current.';

/** Splits the gateway's explanation into a title and the rest. */
function explain(tone, explanation, ...more) {
  const [title, ...rest] = explanation.split(/(?<=\.) /);
  return { tone, title, more: [...rest, ...more].filter(Boolean).join(' ') };
}

/** Returns the headline while the health status is not current, or is healthy despite a problem; otherwise null. */
function doubtfulHeadline(verdict, { state, refusal, wait, isSilent, age = null, problem }) {
  if (state === 'lost') {
    const next = wait > 0 ? `Retrying in ${about(wait)}.` : 'Reconnecting …';
    if (refusal) return explain('bad', refusal, verdict && dimmed, next);
    return explain('bad', verdict ? 'The connection is lost.' : 'The service is unreachable.', verdict && dimmed, next);
  }

  if (isSilent && state === 'connecting') return explain('plain', 'Updating …', dimmed);
  if (isSilent) return explain('warn', 'The gateway sends no updates.', dimmed);
  if (age !== null) return explain('bad', problem ?? 'The health status is unavailable.', dimmed);
  return problem && verdict?.ok ? explain('warn', problem, dimmed) : null;
}

/**
 * Returns the headline. nodes and chains: those to summarize. feed: its state (live, connecting or lost), the gateway's refusal
 * and the seconds until the retry, whether it is silent, the age of the health status, and the heartbeat's problem.
 */
export function headline({ verdict, nodes, chains, lagOf = node => node.lag }, feed) {
  const doubtful = doubtfulHeadline(verdict, feed);
  if (doubtful) return doubtful;
  const more = [];
  if (nodes.length > 0) more.push(fleetSentence(nodes, lagOf));
  const live = chains.filter(c => c.state === 'live').map(c => c.name);
  if (live.length > 0 && live.length < 4) more.push(`${listed(live)} ${live.length === 1 ? 'is' : 'are'} live.`);
  const pair = verdict?.pair;
  if (pair?.note) more.push(pair.note);
  if (pair?.verdict && !pair.problem) more.push(`The other instance at ${pair.address} reports: ${pair.verdict}`);
  for (const observation of verdict?.observed ?? []) more.push(observation.text);
  const days = Math.min(...chains.map(c => c.store?.daysLeft ?? Infinity));
  if (days > 0 && days < diskDaysShownMax) more.push(`The disk will be full in ${plural(Math.floor(days), 'day')}.`);
  if (!verdict) {
    return {
      tone: 'plain',
      title: 'The health status is unavailable.',
      more: `The service did not report it. ${more.join(' ')}`.trim(),
    };
  }
  if (feed.problem) more.push(dimmed);
  return { tone: healthTone(verdict), title: abbreviateIds(verdict.text), more: more.join(' ') };
}
