// What the page says of a thing: a tone and words. No picture, no element: tests ask for the same.

import { about, count, left, moment, percent, plural, short, words } from './format.js';

export const isEnded = range => range.state !== 'running' && range.state !== 'paused';

export const isStalled = range => range.state === 'running' && range.stall !== null;

export const peerName = id => /^(rpc|eth):/.test(id) ? id : short(id, 4, 8);

export const rangeName = range => `${count(range.first)} – ${count(range.last)}`;

export const isTrouble = incident => incident.level !== 'notice';

export const levelTone = { critical: 'bad', warning: 'warn', notice: 'busy' };

/** What is known of a node's blocks, as pairs of a name and a text. None of these stands for another. */
export function knownOf({ facts }) {
  const told = (fact, hasTime) => fact && [
    fact.block && `block ${count(fact.block.number)}`, fact.note, hasTime && `since ${moment(new Date(fact.since))}`,
  ].filter(Boolean).join(', ');
  return [
    ['Names', told(facts?.named, false)],
    ['Has executed', told(facts?.executed, false)],
    ['Calls invalid', told(facts?.refused, true)],
    ['Does not tell', told(facts?.untold, true)],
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
  standby: ['good', 'standby'],
};

const chainStates = {
  off: ['plain', 'not followed'],
  waiting: ['busy', 'waiting'],
  behind: ['busy', 'behind'],
  caughtUp: ['busy', 'caught up'],
  live: ['good', 'live'],
};

/** What the verdict has about a thing sets its tone: no part of the page is alarmed where the head says that all is well. */
const withTrouble = ([tone, word], trouble) => [trouble && isTrouble(trouble) ? levelTone[trouble.level] : tone, word];

/** Tone and word of a node's state; an unknown one is shown as it is. trouble: what the verdict has about it, if anything. */
export const nodeState = ({ state }, trouble) => withTrouble(nodeStates[state] ?? ['plain', words(state)], trouble);

/** The same of a chain. */
export const chainState = ({ state, problem }, trouble) =>
  withTrouble(problem ? ['bad', 'not readable'] : trouble?.code === 'chainSilent' ? ['bad', 'stands still']
    : chainStates[state] ?? ['plain', words(state ?? 'unknown')], trouble);

/** Tone, word and sentence of a range. */
export function rangeState(range) {
  const name = isStalled(range) ? 'stalled' : words(range.state);
  const tone =
    { running: isStalled(range) ? 'warn' : 'busy', paused: 'plain', cancelled: 'plain', complete: range.stall ? 'warn' : 'good' }[
      range.state
    ] ?? 'bad';
  const sentence =
    range.stall?.text
    ?? {
      complete: 'Every block is stored and linked to the trusted one.',
      running: 'Blocks are coming in.',
      paused: 'Nothing is fetched until it is resumed.',
      cancelled: 'What was stored stays.',
    }[range.state]
    ?? `It ended: ${words(range.state)}.`;
  return [tone, name, sentence];
}

/** Ranges, each with whether one above has told why it stalls: forty of them mostly wait for the same. */
export function withReasons(ranges) {
  const told = new Set();
  return ranges.map(range => {
    const reason = isStalled(range) ? `${range.chainId} ${range.stall.code}` : null, isTold = told.has(reason);
    if (reason) told.add(reason);
    return { range, isTold };
  });
}

/** Tone, word and further words of a sync to a block. */
export function targetState(target) {
  const [tone, name] = {
    running: ['busy', 'running'],
    complete: ['good', 'complete'],
    sourcesFailed: ['bad', 'nobody has it'],
    deadlinePassed: ['bad', 'deadline passed'],
    contradicted: ['bad', 'not of this chain'],
  }[target.state] ?? ['plain', words(target.state)];
  const asked =
    target.state === 'running' && target.asked.length > 0 ? `${plural(target.asked.length, 'source')} asked so far.` : '';
  return [tone, name, target.note ?? asked];
}

/** The same of the state of a block. */
export function stateState(state) {
  const tone = { running: state.converges === false ? 'warn' : 'busy', complete: 'good', failed: 'bad' }[state.state] ?? 'plain';
  const remaining = state.state === 'running' ? left(state.timeLeft) : null;
  const name =
    state.state === 'running' ? `${percent(state.share, 1)} %` : state.state === 'complete' ? 'stored' : words(state.state);
  return [
    tone,
    name,
    [remaining && `${remaining} left.`, state.note ?? (remaining ? null : state.timeLeft.unknown)].filter(Boolean).join(' '),
  ];
}

/** How a peer stands: ok, trouble or out. */
export function standing(peer) {
  if (peer.state === 'banned' || peer.state === 'blocked') return 'out';
  return peer.state === 'ok' && peer.connected ? 'ok' : 'trouble';
}

const forever = 100 * 365 * 86_400;

/** Tone, word and further words of a peer. */
export function peerState(peer, now) {
  const during = date => {
    const seconds = date ? (Date.parse(date) - now) / 1000 : Infinity;
    return seconds > forever ? 'until lifted' : `for ${about(seconds)}`;
  };
  if (standing(peer) === 'out') return ['bad', peer.state, during(peer.bannedUntil)];
  if (peer.restingUntil && Date.parse(peer.restingUntil) > now) return ['warn', 'resting', during(peer.restingUntil)];
  if (peer.state === 'ok' || peer.state === 'resting')
    return peer.connected ? ['good', 'ok', ''] : ['plain', 'not connected', ''];
  return ['warn', 'trouble', peer.state];
}

/** What a peer did wrong, in words; empty if it is nothing. */
export function wrongs(peer) {
  const did = [
    [peer.rejected, 'wrong block'],
    [peer.malformed, 'malformed answer'],
  ]
    .filter(([n]) => n > 0)
    .map(([n, what]) => plural(n, what));
  return did.length > 0 ? `sent ${did.join(' and ')}` : '';
}

/** Names as a sentence has them. */
export const listed = names => names.length < 2 ? names.join('') : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;

/** Whose word on safe and finalized blocks counts, as `opsync status` says it, and why that of others does not. */
export function sourcesTold(sources) {
  const [good, bad] = [sources.filter(s => !s.problem), sources.filter(s => s.problem)];
  const hosts = good.map(s => s.host).join(', ');
  return [
    sources.length > 1 ? `${good.length} of ${sources.length} trusted sources count${hosts && `: ${hosts}`}.`
      : hosts && `The trusted source is ${hosts}.`,
    bad.map(s => `The word of ${s.host} does not count: ${s.problem}`).join('. '),
  ];
}

/** The period of the pictures in words: the last so many hours. */
export const periodName = hours => hours === 1 ? 'the last hour' : `${hours} hours`;

const roomNotable = 400;          // days that a disk lasts; more is no news

const lagFew = 10;                // seconds; a node with so young a block is at the tip, whatever it is doing

/** How many nodes are at the tip, in a sentence. lagOf(node) gives the age of its newest block in seconds, or null. */
function fleetSentence(nodes, lagOf) {
  const isBusy = n => ['starting', 'syncing', 'waiting', 'standby'].includes(n.state);
  const isThere = n => !n.keptAt && (n.state === 'atTip' || (isBusy(n) && (lagOf(n) ?? Infinity) < lagFew));
  const atTip = nodes.filter(isThere).length, of = state => nodes.filter(n => n.state === state).length;
  const kept = nodes.filter(n => n.keptAt && n.state !== 'paused').length;
  const others = [['ahead', of('ahead')], ['paused', of('paused')], ['kept behind', kept]].filter(([, n]) => n > 0);
  if (nodes.length === 1) return `The node is ${atTip ? 'at the tip' : others[0]?.[0] ?? 'not at the tip'}.`;
  if (atTip === nodes.length) return `All ${count(atTip)} nodes are at the tip.`;
  const first = `${atTip === 0 ? 'None' : count(atTip)} of ${count(nodes.length)} nodes ${atTip < 2 ? 'is' : 'are'} at the tip`;
  return `${[first, ...others.map(([state, n]) => `${count(n)} ${n === 1 ? 'is' : 'are'} ${state}`)].join(', ')}.`;
}

/** The head of the page: how all stands. connection: live, connecting or lost, since when, and seconds to the next try. */
export function headline({ verdict, nodes, chains, lagOf = node => node.lag }, connection) {
  if (connection.state === 'lost') {
    const next = connection.wait > 0 ? `Next try in ${about(connection.wait)}.` : 'Trying …';
    return connection.since
      ? { tone: 'bad', title: 'The connection is lost.', more: `What is shown is from ${connection.since}. ${next}` }
      : { tone: 'bad', title: 'The service does not answer.', more: next };
  }

  const more = [];
  if (nodes.length > 0) more.push(fleetSentence(nodes, lagOf));
  const live = chains.filter(c => c.state === 'live').map(c => c.name);
  if (live.length > 0 && live.length < 4) more.push(`${listed(live)} ${live.length === 1 ? 'is' : 'are'} live.`);
  const pair = verdict?.pair;
  if (pair?.verdict && !pair.problem) more.push(`The second service at ${pair.address} says: ${pair.verdict}`);
  const days = Math.min(...chains.map(c => c.store?.daysLeft ?? Infinity));
  if (days > 0 && days < roomNotable) more.push(`The disk lasts ${plural(Math.floor(days), 'more day')}.`);
  if (!verdict)
    return {
      tone: 'plain',
      title: 'The health status is unavailable.',
      more: `The service gives no verdict. ${more.join(' ')}`.trim(),
    };
  const tone = verdict.state === 'catchingUp' ? 'busy' : verdict.ok ? 'good'
    : verdict.troubles.some(t => t.level === 'critical') ? 'bad' : 'warn';
  return { tone, title: verdict.state === 'well' ? 'Healthy.' : verdict.text, more: more.join(' ') };
}
