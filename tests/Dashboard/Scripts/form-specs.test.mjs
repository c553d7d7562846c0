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

test('A separator must group 3 digits, so that a fraction is rejected instead of multiplied', () => {
  const secondsOf = hours => formSpecs.blocked.read({ network: '192.0.2.7', hours }).body.seconds;
  for (const hours of ['1,5', '1.5', '0,500', '1 5', '1,50', '1,', ',5', '1e3']) {
    assert.throws(() => secondsOf(hours), /must be a whole number/, hours);
  }

  assert.deepEqual(['1200', '1,200', ' 1 200 ', '0x4b0'].map(first => range({ first }).body.first), Array(4).fill(1_200));
  assert.throws(() => range({ first: '9007199254740993' }), /must be a whole number/);
});

test('A form reports what the service did, not what was requested', () => {
  const banned = { peerId: 'rpc:a', state: 'blocked', bannedUntil: '9999-12-31T23:59:59Z' };
  assert.equal(formSpecs.peer.result(banned), 'Added peer rpc:a. It is not used, because it is blocked until unblocked.');
  assert.match(formSpecs.blocked.result({ subject: '192.0.2.7', until: '2027-01-09T12:00:00Z' }), /until \d+ Jan 2027/);
  assert.equal(
    formSpecs.pause.result({ name: 'a', state: 'paused', pauseConfirmed: false, note: 'Until 10:00 UTC.' }),
    'Node a is paused on this instance only, so far. Until 10:00 UTC.');
});
