// Requests built from the forms, and validation errors.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formSpecs } from '../../../src/Gateway/Dashboard/Assets/form-specs.js';
import { readToken } from '../../../src/Gateway/Dashboard/Assets/format.js';

const hash = `0x${'ab'.repeat(32)}`;
const range = given => formSpecs.range.read({ chain: 'a', first: '', last: '', hash: '', number: '', priority: '', peer: '',
  ...given });
const node = given => formSpecs.node.read({ name: 'n-1', chain: 'a', kind: 'engine', url: 'http://10.0.0.1:8551', jwtSecret: '',
  syncMode: 'consensus-layer', skip: false, ...given });

test('A range takes numbers with or without separators, and NUMBER:HASH in one field', () => {
  assert.deepEqual(range({ first: '1,000', last: '2 000', hash }).body, { chain: 'a', first: 1_000, last: 2_000,
    anchor: { number: 2_000, hash } });
  assert.deepEqual(range({ first: '1', hash: `2,005:${hash}`, priority: '−5', peer: ' p ' }).body,
    { chain: 'a', first: 1, last: null, anchor: { number: 2_005, hash }, priority: -5, preferredPeer: 'p' });
  assert.deepEqual(range({ first: '1' }).body, { chain: 'a', first: 1, last: null });
});

test('A pasted token loses its quotes and invisible characters, and any other foreign character is named', () => {
  assert.equal(readToken(' “opsync_a\u200b-b” \n'), 'opsync_a-b');
  assert.throws(() => readToken('opsync_a–b'), /contains '–'/);
  assert.throws(() => readToken('\u200b'), /is missing/);
});

test('A faulty range is explained', () => {
  assert.throws(() => range({ first: 'the first' }), /'the first'/);
  assert.throws(() => range({ first: '5', last: '4' }), /above the last/);
  assert.throws(() => range({ first: '1', last: '4', hash: '0xab…cd' }), /cut short/);
  assert.throws(() => range({ first: '1', last: '4', number: '4' }), /needs its hash/);
  assert.throws(() => range({ first: '1', hash }), /needs its number/);
  assert.throws(() => range({ first: '1', priority: 'high' }), /whole number/);
});

test('A node is an execution client or an op-node, never both', () => {
  assert.deepEqual(node({ jwtSecret: ` ${'0'.repeat(64)}\n` }), { path: 'v1/nodes', body: {
    name: 'n-1', chain: 'a', engine: 'http://10.0.0.1:8551', jwtSecret: '0'.repeat(64), syncMode: 'consensus-layer',
      skipSyncStartCheck: false } });
  assert.deepEqual(node({ kind: 'opNode', jwtSecret: 'left over' }).body, { name: 'n-1', chain: 'a',
    opNode: 'http://10.0.0.1:8551' });
  assert.throws(() => node({ name: 'node 1' }), /no spaces/);
  assert.throws(() => node({ url: '10.0.0.1:8551' }), /has no URL scheme/);
});

test('The end and the reason of a pause are both optional', () => {
  const pause = given => formSpecs.pause.read({ node: 'n 1', seconds: '', why: '', ...given });
  assert.deepEqual(pause({}), { path: 'v1/nodes/n%201/pause' });
  assert.equal(pause({ why: 'trial' }).path, 'v1/nodes/n%201/pause?why=trial');
  assert.equal(pause({ seconds: '600' }).path, 'v1/nodes/n%201/pause?seconds=600');
  assert.equal(pause({ seconds: '600', why: ' a & b ' }).path, 'v1/nodes/n%201/pause?seconds=600&why=a%20%26%20b');
});

test('Syncs, states, anchors, blocks of addresses and deletions go to their routes', () => {
  assert.deepEqual(formSpecs.target.read({ chain: 'a b', to: 'safe', hash: '', number: '', first: '' }),
    { path: 'v1/chains/a%20b/targets', body: { to: 'safe' } });
  assert.deepEqual(formSpecs.target.read({ chain: 'a', to: 'hash', hash, number: '7', first: '3' }).body, { to: hash, number: 7,
    first: 3 });
  assert.deepEqual(formSpecs.state.read({ chain: 'a', of: 'safe' }).body, { block: 'safe' });
  assert.deepEqual(formSpecs.state.read({ chain: 'a', of: 'hash', number: '', hash: `7:${hash}` }).body, { block: `7:${hash}` });
  assert.deepEqual(formSpecs.anchor.read({ chain: 'a', number: '7', hash }), { path: 'v1/chains/a/anchors', body: { number: 7,
    hash } });
  assert.deepEqual(formSpecs.blocked.read({ network: ' 192.0.2.0/24 ', hours: '2' }).body, { network: '192.0.2.0/24',
    seconds: 7_200 });
  assert.deepEqual(formSpecs.prune.read({ chain: 'a', below: '5,000', force: true }), { path: 'v1/chains/a/prune',
    body: { below: 5_000, force: true } });
});
