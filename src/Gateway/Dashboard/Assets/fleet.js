// Computes, filters and sorts the rows of the node table. No DOM access, so that tests can call these functions.

import { count, plural } from './format.js';
import { atTipLagMax, isProblem, nodeState } from './labels.js';

const collator = new Intl.Collator('en', { numeric: true });
const tonesByUrgency = ['bad', 'warn', 'busy', 'plain', 'good'];
const namesMax = 3;

/** Labels of the rolling restart stages in which a node is out of service. */
const outOfService = { leaving: 'draining', away: 'restarting', returning: 'rejoining' };
const failures = { failed: 'restart script failed', absent: 'timed out after restart' };

/** Tone and label of a node that fails its health check for a reason that its state and lag do not show. */
const notServing = { drained: ['plain', 'drained'], rpcClosed: ['bad', 'RPC closed'], excludedBranch: ['bad', 'diverged'] };

/** Returns the result of the node's default health check, or null if it is unknown. */
export function healthCheckOf(node) {
  if (!node.serving || node.serving === 'unknown') return null;
  if (node.passesByFailOpen) return 'passes only by fail-open';
  return node.serving === 'serving' ? 'passes' : 'fails';
}

/**
 * Returns whether a replica serves its users, or a dash for another node. As in ServingPolicy.cs, an op-node stands for its
 * client only if its chain has no client that takes traffic.
 */
export function servesOf(node, nodes = []) {
  const isClient = other => other.chainId === node.chainId && other.kind !== 'opNode' && !other.takesNoTraffic;
  if (node.takesNoTraffic || (node.kind === 'opNode' && nodes.some(isClient))) return '–';
  if (node.passesByFailOpen) return node.serving === 'unreachable' ? 'fail-open' : 'old blocks';
  return { passes: 'yes', fails: 'no' }[healthCheckOf(node)] ?? 'unknown';
}

const pairDrivers = { thisInstance: 'this instance', otherInstance: 'other instance', opNode: 'its op-node' };

/** A sole driver's takeover is planned, and no failback follows it. */
function isInFailover(node) {
  return Boolean(node.failover) && !node.failover.failbackAt && node.driver !== 'opsync';
}

/** Returns the program that advances the node now, or an empty string if that is unknown. */
export function driverOf(node) {
  if (node.kind === 'opNode') return 'op-node';
  if (node.driver === 'observe' && !node.drivenBy) return node.state === 'standby' ? 'op-node' : '';
  if (node.driver === 'op-supernode') return node.driver;
  if (node.drivenBy === 'thisInstance' && isInFailover(node) && node.failover.fromPair === false) {
    return 'this instance (failover)';
  }

  if (node.drivenBy) return pairDrivers[node.drivenBy] ?? '';
  if (node.state === 'standby') return 'op-node';
  if (['starting', 'unreachable', 'refusing', 'stopped', 'paused', 'ahead'].includes(node.state)) return '';
  return isInFailover(node) ? 'OpSync (failover)' : 'OpSync';
}

/** Returns the tone, label and detail of a node. During its restart, the stage replaces the sync state. */
function statusOf(node, problem, stage, isRolloutActive) {
  const [tone, label] = nodeState(node, problem);
  if (isRolloutActive && outOfService[stage]) {
    return { tone: problem && isProblem(problem) ? tone : 'busy', label: outOfService[stage], detail: label };
  }

  if (notServing[node.serving]) {
    const [reasonTone, reason] = notServing[node.serving];
    return { tone: problem && isProblem(problem) && reasonTone !== 'bad' ? tone : reasonTone, label: reason, detail: label };
  }

  return { tone, label, detail: failures[stage] ?? '' };
}

/** Returns one row per node, the most urgent first. */
export function fleetRows(model) {
  const stages = new Map(model.rollout?.nodes.map(n => [n.name, n.stage]));
  const nodes = model.nodes;
  const rows = nodes.map(node => {
    const problem = model.problemOf(node, true);
    const age = model.ageOf('node', node.name);
    let status = model.rollout?.restartedByPair?.includes(node.name)
      ? statusOf(node, problem, 'away', true)
      : statusOf(node, problem, stages.get(node.name), model.rollout?.held);

    // The API has no state for a node whose grain does not respond, and reports it as starting.
    if (age !== null && node.state === 'starting') status = { tone: 'plain', label: 'unknown', detail: '' };
    const lag = model.lagOf(node);

    // A node at the tip is briefly busy with each block, which must not move its row.
    const isInSync = status.tone === 'good' || (status.tone === 'busy' && lag !== null && lag < atTipLagMax);
    const isHealthy = age === null && isInSync && !problem && !status.detail;
    const chain = model.nameOfChain(node.chainId);
    return { node, problem, ...status, isHealthy, chain, driver: driverOf(node), lag, age, serves: servesOf(node, nodes) };
  });
  const urgency = row => row.isHealthy ? tonesByUrgency.length : tonesByUrgency.indexOf(row.tone);
  return rows.sort((a, b) => urgency(a) - urgency(b));
}

/** Returns the rows that contain every word of the query. */
export function filterRows(rows, query) {
  const terms = query.toLowerCase().split(/\s+/);
  return rows.filter(({ node, chain, label, detail, driver }) => {
    const content = [node.name, node.address, node.version, node.silo, chain, label, detail, driver].join(' ').toLowerCase();
    return terms.every(term => content.includes(term));
  });
}

const sortValues = {
  name: row => row.node.name,
  lag: row => row.lag,
  head: row => row.node.head?.number,
  version: row => row.node.version,
  driver: row => row.driver || null,
  silo: row => row.node.silo,
};

/** Sorts by a column, with unknown values last. The column 'state' is the order of fleetRows. */
export function sortRows(rows, column, isDescending) {
  if (column === 'state') return isDescending ? [...rows].reverse() : rows;
  const valueOf = sortValues[column];
  const compare = (a, b) => typeof a === 'string' ? collator.compare(a, b) : Math.round(a - b);
  const known = rows.filter(row => valueOf(row) != null);
  known.sort((a, b) => compare(valueOf(a), valueOf(b)) * (isDescending ? -1 : 1));
  return [...known, ...rows.filter(row => valueOf(row) == null)];
}

/** Summarizes the rows that are folded away. */
export function describeFolded(rows) {
  if (rows.length === 0) return '';
  if (rows.some(row => (row.age ?? null) !== null)) return `${count(rows.length)} more`;
  const healthy = rows.filter(row => row.isHealthy).length;
  return `${count(rows.length)} more, ${healthy === rows.length ? 'all' : `${count(healthy)} of them`} healthy`;
}

/** Returns the progress of an unfinished rolling restart, or null if there is none. */
export function describeRollout(rollout) {
  const nodes = rollout?.nodes ?? [];
  const done = nodes.filter(n => n.stage === 'done').length;
  if (done === nodes.length) return null;
  const progress = `${count(done)} of ${plural(nodes.length, 'node')} done.`;
  const share = done / nodes.length;
  if (!rollout.held) {
    const detail = rollout.note ?? 'Its command is no longer running. Run it again to resume.';
    return { tone: 'warn', title: `Rolling restart stopped: ${progress}`, detail, share };
  }

  const active = nodes.filter(n => outOfService[n.stage]);
  const sentences = active.slice(0, namesMax).map(n => `${n.name} is ${outOfService[n.stage]}.`);
  if (active.length > namesMax) sentences.push(`${count(active.length)} nodes are out of service.`);
  return { tone: 'busy', title: `Rolling restart: ${progress}`, detail: [...sentences, rollout.note].join(' ').trim(), share };
}
