// The rows of the node table.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeFolded, describeRollout, driverOf, filterRows, fleetRows, servesOf,
  sortRows } from '../../../src/Gateway/Dashboard/Assets/fleet.js';
import { Model } from '../../../src/Gateway/Dashboard/Assets/model.js';
import { scenes } from '../Scenes/scenes.mjs';

const now = Date.parse('2026-12-01T09:00:00Z');
const names = rows => rows.map(row => row.node.name);

function rowsOf({ verdict, chains, nodes, rollout }) {
  const model = new Model();
  model.load({ status: { now: new Date(now).toISOString(), verdict }, details: chains, ranges: [], peers: [], nodes });
  model.rollout = rollout;
  return fleetRows(model);
}

test('A draining node is listed before the healthy ones, but only while the rolling restart runs', () => {
  const scene = scenes.rollout(now);
  const { node, tone, label } = rowsOf(scene)[2];
  assert.deepEqual([node.name, tone, label], ['op-07', 'busy', 'draining']);
  assert.equal(describeRollout(scene.rollout).title, 'Rolling restart: 6 of 40 nodes done.');

  scene.rollout.held = false;
  assert.deepEqual(filterRows(rowsOf(scene), 'draining'), []);
  assert.match(describeRollout(scene.rollout).title, /stopped/);
  assert.equal(describeRollout({ nodes: [{ stage: 'done' }] }), null);
});

test('Failing nodes come first even if the health status omits them, and folded ones are not called healthy', () => {
  const rows = rowsOf({ ...scenes.large(now), verdict: null });
  assert.ok(rows.slice(0, 31).every(row => row.label === 'unreachable'));
  assert.equal(describeFolded(rows.slice(24)), '376 more, 368 of them healthy');
  assert.equal(describeFolded(rows.slice(32)), '368 more, all healthy');
});

test('A node on standby whose head is too old is not folded away as healthy', () => {
  const scene = scenes.large(now);
  const lagging = { ...scene.nodes[0], state: 'standby', driver: 'observe', serving: 'behind', headAt: null, lag: 100 };
  const [{ tone, label, isHealthy }] = rowsOf({ ...scene, nodes: [lagging], verdict: null });
  assert.deepEqual([tone, label, isHealthy], ['busy', 'observed', false]);
});

test('The filter requires every word, in any column', () => {
  assert.deepEqual(names(filterRows(rowsOf(scenes.rollout(now)), ' 2.10  OP-mainnet')), ['op-01', 'op-03']);
  assert.equal(filterRows(rowsOf(scenes.large(now)), 'unreachable opsync-1').length, 10);
});

test('Versions sort numerically, with unknown ones last in both directions', () => {
  const scene = scenes.rollout(now);
  delete scene.nodes[0].version;
  const versions = isDescending => [...new Set(sortRows(rowsOf(scene), 'version', isDescending).map(row => row.node.version))];
  assert.deepEqual(versions(false), ['op-reth 2.3.0', 'op-reth 2.10.0', undefined]);
  assert.deepEqual(versions(true), ['op-reth 2.10.0', 'op-reth 2.3.0', undefined]);
});

test('The driver follows failover and failback', () => {
  assert.equal(driverOf({ state: 'atTip', failover: { failbackAt: null } }), 'OpSync (failover)');
  assert.equal(driverOf({ state: 'standby', failover: { failbackAt: '2026-12-01T09:00:00Z' } }), 'op-node');
  assert.equal(driverOf({ state: 'refusing' }), '');
  assert.equal(driverOf({ state: 'standby', drivenBy: 'otherInstance' }), 'other instance');
  assert.equal(driverOf({ state: 'atTip', drivenBy: 'thisInstance', failover: { fromPair: true } }), 'this instance');
  assert.equal(driverOf({ state: 'paused' }), '');
});

test("A sole driver's takeover from an op-node is not shown as a failover", () => {
  const node = { state: 'atTip', failover: { fromPair: false } };
  assert.equal(driverOf({ ...node, drivenBy: 'thisInstance' }), 'this instance (failover)');
  assert.equal(driverOf({ ...node, driver: 'opsync', drivenBy: 'thisInstance' }), 'this instance');
  assert.equal(driverOf({ ...node, driver: 'opsync' }), 'OpSync');
});

test('The Serves column follows the health check, and shows no verdict for a node that takes no traffic', () => {
  const nodes = [{ serving: 'serving' }, { serving: 'behind' }, { serving: 'drained' }, { serving: 'unknown' }, {},
    { serving: 'serving', takesNoTraffic: true }];
  assert.deepEqual(nodes.map(node => servesOf(node)), ['yes', 'no', 'no', 'unknown', 'unknown', '–']);
});

test('An op-node counts as a replica only if its chain has no client that takes traffic', () => {
  const opNode = { kind: 'opNode', chainId: 1, serving: 'serving' }, client = { kind: 'engine', chainId: 1 };
  assert.equal(servesOf(opNode, [opNode, client]), '–');
  assert.equal(servesOf(opNode, [opNode, { ...client, chainId: 2 }, { ...client, takesNoTraffic: true }]), 'yes');
});

test('A node at the tip that fails its health check shows the reason, and is not folded away as healthy', () => {
  for (const [serving, tone, label] of [['rpcClosed', 'bad', 'RPC closed'], ['drained', 'plain', 'drained']]) {
    const scene = scenes.rollout(now);
    const { name } = rowsOf(scene).at(-1).node;
    scene.nodes.find(node => node.name === name).serving = serving;
    const row = rowsOf(scene).find(({ node }) => node.name === name);
    assert.deepEqual([row.tone, row.label, row.isHealthy], [tone, label, false]);
  }
});

test('A replica that passes by fail-open is shown as serving old blocks', () => {
  assert.equal(servesOf({ serving: 'excludedBranch', passesByFailOpen: true }), 'old blocks');
  assert.equal(servesOf({ serving: 'excludedBranch' }), 'no');
});
