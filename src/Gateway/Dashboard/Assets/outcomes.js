// States the outcome of an action from the item as the service reports it afterward, never from the request alone.

import { count, short, words } from './format.js';
import { describeUntil, isEnded, listed, nodeState, peerName, peerStatus, rangeName, rangeState } from './labels.js';

const namesMax = 8;

/** Lists the first names, and counts the others. */
export const listSome = names =>
  listed(names.length > namesMax + 1 ? [...names.slice(0, namesMax), `${count(names.length - namesMax)} others`] : names);

export function describeRangeResult(range) {
  const name = rangeName(range);
  if (range.outcome === 'withdrawn') return `You have withdrawn from range ${name}. It continues for its other owners.`;
  return `Range ${name} ${isEnded(range) ? 'ended:' : 'is'} ${rangeState(range)[1]}.`;
}

/** The note has the end of the pause, which is not the requested one if a longer pause already exists. */
export function describePause(node) {
  const state = node.pauseConfirmed === false ? 'paused on this instance only, so far' : nodeState(node)[1];
  return `Node ${node.name} is ${state}. ${node.note ?? ''}`.trim();
}

/** results: for each name, the settled request that resumes it, as from Promise.allSettled(). */
export function describeResumes(names, results) {
  const outcomeOf = ({ value: node, reason }) => {
    if (!node) return reason.isOutcomeUnknown ? 'unknown' : 'failed';
    return ['paused', 'stopped'].includes(node.state) ? 'halted' : 'resumed';
  };
  const all = results.map((result, i) => ({ ...result, name: names[i] }));
  const { resumed, halted, failed, unknown } = Object.groupBy(all, outcomeOf);
  const namesOf = some => listSome(some.map(({ name }) => name));
  const reasonsOf = some => [...new Set(some.map(({ reason }) => reason.message))].slice(0, namesMax).join(' ');
  return [
    resumed && `Resumed ${namesOf(resumed)}.`,
    resumed && all.length === 1 && `Its state is "${nodeState(resumed[0].value)[1]}".`,
    halted && `Still paused or stopped: ${namesOf(halted)}.`,
    failed && `Failed to resume ${namesOf(failed)}: ${reasonsOf(failed)}`,
    unknown && `The result for ${namesOf(unknown)} is unknown: ${reasonsOf(unknown)}`,
  ].filter(Boolean).join(' ');
}

/** verb: add, remove, block, unblock, protect or unprotect. peer: null if the service no longer has it. */
export function describePeerResult(verb, id, peer) {
  const name = peerName(id);
  if (peer === null) return `Removed peer ${name}.`;
  const sanction = peerStatus(peer) === 'out' && `${peer.state} ${describeUntil(peer.bannedUntil)}`;
  switch (verb) {
    case 'add': return `Added peer ${name}.${sanction ? ` It is not used, because it is ${sanction}.` : ''}`;
    case 'remove': return sanction
      ? `Peer ${name} stays listed, because it is ${sanction}. Its addresses are deleted. To remove it, unblock it first.`
      : `Peer ${name} was removed, but is listed again.`;
    case 'protect':
    case 'unprotect':
      return `Peer ${name} is ${peer.protected ? '' : 'not '}protected from bans.${sanction ? ` It is still ${sanction}.` : ''}`;
    default: return `Peer ${name} is ${sanction || 'not blocked, and may be used again'}.`;
  }
}

export const stateName = ({ number, hash }) => `the state of block ${number === null ? short(hash) : count(number)}`;

/** after: the state after its cancellation or removal; null if the service no longer has it. */
export function describeStateResult(before, after) {
  if (after === null) return `Removed ${stateName(before)}.`;
  if (after.state === 'cancelled') return `Canceled the fetch of ${stateName(before)}.`;
  return `The fetch of ${stateName(before)} is ${words(after.state)}.`;
}

export const describeNetworkBlock = ({ subject, until }) => `Blocked ${subject} ${describeUntil(until)}.`;
