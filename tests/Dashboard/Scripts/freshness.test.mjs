// When a value counts as current, and what the model keeps during an outage.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Freshness } from '../../../src/Gateway/Dashboard/Assets/freshness.js';
import { Model, peersInEvents, withoutDetails } from '../../../src/Gateway/Dashboard/Assets/model.js';
import { chain, incident, node, peer, range, verdict } from '../Scenes/answers.mjs';

const now = Date.parse('2026-12-01T09:00:00Z');
const beat = (...stale) => ({ problem: null, stale });

function start() {
  const time = { seconds: 0 };
  return { time, freshness: new Freshness(() => time.seconds) };
}

test('Every value is old after 10 s without a heartbeat, and immediately without a connection', () => {
  const { time, freshness } = start();
  freshness.receiveHeartbeat(beat());
  time.seconds = 10;
  assert.equal(freshness.ageOf('verdict'), null);
  time.seconds = 11;
  assert.equal(freshness.ageOf('verdict'), 11);
  freshness.receiveHeartbeat(beat());
  assert.equal(freshness.ageOf('verdict'), null);
  freshness.disconnect();
  assert.equal(freshness.ageOf('verdict'), 0);
});

test('A value that an event replaces does not keep the age of the previous one', () => {
  const { freshness } = start();
  freshness.receiveHeartbeat(beat({ kind: 'verdict', id: 'all', ageSeconds: 7 }));
  freshness.receiveValue('verdict', 'all');
  assert.equal(freshness.ageOf('verdict'), Infinity);
});

test('An item that a heartbeat lists is old until one no longer does', () => {
  const { time, freshness } = start();
  freshness.receiveHeartbeat(beat({ kind: 'chain', id: '10', ageSeconds: 6 }, { kind: 'peer', id: 'a', ageSeconds: null }));
  time.seconds = 2;
  assert.deepEqual([freshness.ageOf('chain', 10), freshness.ageOf('peer', 'a'), freshness.ageOf('peer', 'b')],
    [8, Infinity, null]);
  freshness.receiveHeartbeat(beat());
  assert.equal(freshness.ageOf('chain', 10), null);
});

test('Data is old while the last request for it has failed', async () => {
  const { time, freshness } = start();
  await freshness.track('rollout', 'all', Promise.resolve());
  time.seconds = 3;
  await assert.rejects(freshness.track('rollout', 'all', Promise.reject(new Error())));
  assert.equal(freshness.ageOf('rollout'), 3);
  await freshness.track('rollout', 'all', Promise.resolve());
  assert.equal(freshness.ageOf('rollout'), null);
});

test('Placeholders and failed lists do not replace the last known values', () => {
  const model = new Model(), known = range(now, { first: 5, last: 9 }), detail = chain(now, { islands: [[1, 4]] });
  model.load({ status: { now, verdict: verdict([]) }, details: [detail], ranges: [known], peers: [peer(now, {})], nodes: [] });
  model.load({
    status: { now, verdict: verdict([incident(now, { id: 0, began: 1 })]) },
    details: [withoutDetails({ chainId: 10, problem: 'Unavailable.', blocks: 0 })],
    ranges: [{ ...known, state: 'unknown', first: 0, last: 0 }],
  });
  assert.deepEqual([model.verdict.ok, model.chains[0].blocks, model.openRanges, model.peers.length], [true, 4, [known], 1]);
});

test('A list that arrives late does not undo the events since its request', async () => {
  const model = new Model(), [a, b] = [node(now, { name: 'a' }), node(now, { name: 'b' })];
  let give;
  const loading = model.loadFrom(new Promise(resolve => { give = resolve; }));
  model.receive('node', { ...a, state: 'paused' });
  model.receive('gone', { kind: 'node', id: 'b' });
  give({ nodes: [a, b] });
  await loading;
  assert.deepEqual(model.nodes.map(n => [n.name, n.state]), [['a', 'paused']]);
});

test('Ranges and peers from an earlier connection are old while the new feed has not read their chain', () => {
  const model = new Model(), held = range(now, { first: 5, last: 9 }), source = peer(now, {});
  const ages = () => [model.ageOf('range', held.id), model.ageOf('peer', source.peerId)];
  model.load({ status: { now }, ranges: [held], peers: [source] });
  model.receive('heartbeat', beat({ kind: 'chain', id: '10', ageSeconds: null }));
  assert.deepEqual(ages(), [Infinity, Infinity]);
  model.receive('heartbeat', beat());
  assert.deepEqual(ages(), [null, null]);
});

test('Peers that the events do not cover are as old as their chain', () => {
  const model = new Model(), peers = Array.from({ length: peersInEvents + 1 }, (_, i) => ({ ...peer(now, {}), peerId: `p${i}` }));
  model.load({ status: { now }, peers });
  model.receive('heartbeat', beat({ kind: 'chain', id: '10', ageSeconds: 7 }));
  assert.ok(model.ageOf('peer', peers.at(-1).peerId) >= 7);
  model.receive('heartbeat', beat());
  assert.equal(model.ageOf('peer', peers.at(-1).peerId), null);
});

test('A chain that the status no longer lists is removed', () => {
  const model = new Model(), [kept, removed] = [10, 130].map(chainId => ({ chainId }));
  model.load({ status: { now, chains: [kept, removed] }, details: [kept, removed].map(withoutDetails) });
  model.load({ status: { now, chains: [kept] } });
  assert.deepEqual(model.chains, [kept]);
});
