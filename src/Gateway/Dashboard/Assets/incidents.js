// Incidents: their subjects, suggested actions and timeline.

import { about, count, plural, reason } from './format.js';
import { isEnded, levelTone, listed, peerName, rangeName, rangeState } from './labels.js';

const verdictMax = 256;           // maximum number of problems in a health status
const namesMax = 3;
const textsMax = 3;
const shownReasons = /^(HashMismatch|Malformed|Banned|Blocked)/;

/** Returns an incident's subject: its node, or its chain if there are several; otherwise null. */
export const subjectOf = (incident, chains) =>
  incident.node ?? (chains.length > 1 ? (chains.find(c => c.chainId === incident.chainId)?.name ?? null) : null);

/** Returns the link to an incident's subject. */
export function linkOf({ node, range, peer, chainId }) {
  if (node) return `#node-${node}`;
  if (range) return `#range-${range}`;
  return peer ? `#peer-${peer}` : `#chain-${chainId}`;
}

/** Returns the action offered for an incident: a form name or 'resume'; null if there is none. */
export const remedyOf = ({ code }) =>
  ({ noPeers: 'peer', storeFull: 'prune', diskFills: 'prune', nodeStopped: 'resume', nodePaused: 'resume' })[code] ?? null;

/**
 * Adds a status to each incident: open, over or ended. The service ends an incident only after a quiet minute;
 * until then, one that is no longer in the health status is 'over'.
 */
export function withStatuses(incidents, verdict) {
  const named = new Set(verdict?.troubles.map(t => t.id));
  const isComplete = verdict !== null && named.size < verdictMax;
  const statusOf = ({ id, ended }) => {
    if (ended) return 'ended';
    return isComplete && !named.has(id) ? 'over' : 'open';
  };
  return incidents.map(incident => ({ ...incident, status: statusOf(incident) }));
}

/** The latest incident of a node, open ones first; null if there is none. incidents: newest first. */
export const latestOf = (incidents, node) => {
  const own = incidents.filter(i => i.node === node && !isActiveCatchUp(i));
  return own.find(i => i.status === 'open') ?? own[0] ?? null;
};

/** Formats an incident's duration so far. */
const lengthOf = ({ began, ended }, now) => about(((ended ? Date.parse(ended) : now) - Date.parse(began)) / 1000);

/** Formats when an incident occurred, relative to now. */
export const formatIncidentTime = (incident, now) => ({
  open: () => `for ${lengthOf(incident, now)} now`,
  over: () => 'just resolved',
  ended: () => `${about((now - Date.parse(incident.ended)) / 1000)} ago, for ${lengthOf(incident, now)}`,
})[incident.status]();

/** Groups incidents by the cause that the service reports. */
export function groupByCause(incidents) {
  const groups = new Map();
  for (const one of incidents) {
    const key = `${one.status} ${one.nodeRemoved} ${one.cause ?? `of its own: ${one.id}`}`;
    groups.set(key, [...(groups.get(key) ?? []), one]);
  }

  return [...groups.values()];
}

/**
 * Splits a group by its texts. One cause allows different numbers, such as the end of a pause, so the text of one incident
 * may be wrong for another. Returns the first subgroups, and the number of incidents in the others.
 */
export function splitByText(group) {
  const all = [...Map.groupBy(group, incident => incident.text).values()];
  return { parts: all.slice(0, textsMax), others: all.slice(textsMax).flat().length };
}

/** Returns the first incident's text or advice, with its subject if another incident of the group has a different one. */
export function quoteFirst(group, member, chains) {
  const [first] = group;
  const subject = group.some(other => other[member] !== first[member]) && subjectOf(first, chains);
  return subject && first[member] ? `For ${subject}: ${first[member]}` : first[member];
}

/** Counts hidden groups of incidents. The headline does not count notices as problems. */
export function describeHidden(groups) {
  const notices = groups.filter(([first]) => first.level === 'notice').length;
  const counts = [[groups.length - notices, 'more problem'], [notices, 'notice']];
  return listed(counts.filter(([n]) => n > 0).map(([n, noun]) => plural(n, noun)));
}

/** Returns an incident's text, which is in the present tense, with a prefix once it no longer applies. */
export function describeIncident({ status, nodeRemoved, text }) {
  if (status === 'open') return text;
  return `${nodeRemoved ? 'Node removed' : 'Resolved'}: ${text}`;
}

/** Merges a group into one incident, from its earliest start to its latest end. */
const mergeGroup = group => ({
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

/** Catching up is omitted from the timeline: the headline and the node and chain rows show its progress. */
export const isCatchingUp = ({ code }) => /CatchingUp$/.test(code);
const isActiveCatchUp = incident => incident.status === 'open' && isCatchingUp(incident);

/** Returns the timeline, newest first: { when, tone, who, text, length, code }. */
export function buildTimeline({ incidents, details, ranges, peers }) {
  const all = [];
  const chains = details.map(d => d.chain);
  const add = (when, tone, who, text, length = '', code = null) => {
    if (when) all.push({ when: Date.parse(when), tone, who, text, length, code });
  };
  for (const group of groupByCause(incidents.filter(i => !isActiveCatchUp(i)))) {
    const one = { ...mergeGroup(group), text: quoteFirst(group, 'text', chains) };
    const { names, others } = namesOf(group, chains);

    // An incident ends at the last check that found it, so its cause may have lasted longer.
    const length = { open: 'ongoing', over: 'just resolved', ended: `observed for ${lengthOf(one)}` }[one.status];
    const who = listed(others > 0 ? [...names, `${count(others)} others`] : names) || null;
    const tone = one.status === 'open' ? levelTone[one.level] ?? 'warn' : 'plain';
    add(one.began, tone, who, describeIncident(one), length, one.code);
  }

  for (const fork of details.flatMap(d => d.reorganisations)) {
    add(fork.at, 'busy', fork.chain, `Reorg: blocks from ${count(fork.first)} on were replaced.`);
  }

  for (const range of ranges) {
    if (!isEnded(range)) continue;
    const atEnd = range.stall?.code === 'pruned' ? { ...range, stall: null } : range;   // pruning comes later
    const [tone, name] = rangeState(atEnd);
    add(range.ended, tone, null, `Range ${rangeName(range)} ended: ${atEnd.stall?.text ?? `${name}.`}`);
  }

  for (const peer of peers) {
    for (const entry of peer.ledger.filter(e => shownReasons.test(e.reason))) {
      add(entry.when, 'warn', `Peer ${peerName(peer.peerId)}`, `${reason(entry.reason)}.`);
    }
  }

  return all.sort((a, b) => b.when - a.when);
}
