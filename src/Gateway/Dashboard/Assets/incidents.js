// What was not well: whom it is about, what can be done, and what happened when.

import { about, count, reason } from './format.js';
import { isEnded, levelTone, listed, peerName, rangeName, rangeState } from './labels.js';

const verdictMax = 256;           // troubles that a verdict names at most
const namesMax = 3;
const sinsTold = /^(HashMismatch|Malformed|Banned|Blocked)/;

/** Whom an incident is about: its node, or its chain where there are several; else null. */
export const subjectOf = (incident, chains) =>
  incident.node ?? (chains.length > 1 ? (chains.find(c => c.chainId === incident.chainId)?.name ?? null) : null);

/** Where on the page that is. */
export const placeOf = ({ node, range, peer, chainId }) =>
  node ? `#node-${node}` : range ? `#range-${range}` : peer ? `#peer-${peer}` : `#chain-${chainId}`;

/** What a click can do about it: the name of a form, or resume; null where only a person can. */
export const remedyOf = ({ code }) =>
  ({ noPeers: 'peer', storeFull: 'prune', diskFills: 'prune', nodeStopped: 'resume', nodePaused: 'resume' })[code] ?? null;

/**
 * Incidents, each with how it stands: open, over or ended. The service ends one only after a quiet minute; what the verdict has
 * dropped is over until then.
 */
export function standingsOf(incidents, verdict) {
  const named = new Set(verdict?.troubles.map(t => t.id)), isWhole = verdict !== null && named.size < verdictMax;
  return incidents.map(i => ({ ...i, standing: i.ended ? 'ended' : isWhole && !named.has(i.id) ? 'over' : 'open' }));
}

/** The latest incident of a node, open ones first; null if there is none. incidents: newest first. */
export const latestOf = (incidents, node) => {
  const own = incidents.filter(i => i.node === node && !isUnderWay(i));
  return own.find(i => i.standing === 'open') ?? own[0] ?? null;
};

/** How long an incident took, or has taken so far, in words. */
const lengthOf = ({ began, ended }, now) => about(((ended ? Date.parse(ended) : now) - Date.parse(began)) / 1000);

/** When an incident was, seen from now. */
export const whenWas = (incident, now) => ({
  open: () => `for ${lengthOf(incident, now)} now`,
  over: () => 'just over',
  ended: () => `${about((now - Date.parse(incident.ended)) / 1000)} ago, for ${lengthOf(incident, now)}`,
})[incident.standing]();

/** What has one cause is one incident to a reader, as the service says. Gives lists. */
export function together(incidents) {
  const groups = new Map();
  for (const one of incidents) {
    const key = `${one.standing} ${one.cause ?? `of its own: ${one.id}`}`;
    groups.set(key, [...(groups.get(key) ?? []), one]);
  }

  return [...groups.values()];
}

/** From the first begin of a group to its last end. */
const wholeOf = group => ({
  ...group[0],
  began: group.reduce((first, { began }) => (Date.parse(began) < Date.parse(first) ? began : first), group[0].began),
  ended: group.reduce((last, { ended }) => (Date.parse(ended) > Date.parse(last) ? ended : last), group[0].ended),
});

/** The first names of a group, and how many others there are. */
export const namesOf = (group, chains) => {
  const names = group.map(one => subjectOf(one, chains)).filter(Boolean);
  const shown = names.length > namesMax + 1 ? namesMax : names.length;
  return { names: names.slice(0, shown), others: names.length - shown };
};

/** What catches up has not happened yet: the head of the page, its node and its chain say how far it is. */
export const isCatchingUp = ({ code }) => /CatchingUp$/.test(code);
const isUnderWay = incident => incident.standing === 'open' && isCatchingUp(incident);

/** What happened, newest first, as the service remembers it: { when, tone, who, text, length }. */
export function happenings({ incidents, details, ranges, peers }) {
  const all = [], chains = details.map(d => d.chain);
  const add = (when, tone, who, text, length = '') => {
    if (when) all.push({ when: Date.parse(when), tone, who, text, length });
  };
  for (const group of together(incidents.filter(i => !isUnderWay(i)))) {
    const one = wholeOf(group), { names, others } = namesOf(group, chains);
    const length = { open: 'still so', over: 'just over', ended: `for ${lengthOf(one)}` }[one.standing];
    const who = listed(others > 0 ? [...names, `${count(others)} others`] : names) || null;
    add(one.began, levelTone[one.level] ?? 'warn', who, one.text, length);
  }

  for (const fork of details.flatMap(d => d.reorganisations)) {
    add(fork.at, 'busy', fork.chain, `Blocks from ${count(fork.first)} on gave way to others: a reorganisation.`);
  }

  for (const range of ranges) {
    if (!isEnded(range)) continue;
    const [tone, name] = rangeState(range);
    add(range.ended, tone, null, `Range ${rangeName(range)} ended: ${range.stall?.text ?? `${name}.`}`);
  }

  for (const peer of peers) {
    for (const entry of peer.ledger.filter(e => sinsTold.test(e.reason)))
      add(entry.when, 'warn', `Peer ${peerName(peer.peerId)}`, `${reason(entry.reason)}.`);
  }

  return all.sort((a, b) => b.when - a.when);
}
