import assert from 'node:assert/strict';
import { test } from 'node:test';
import { byLoad, describeStream } from '../../../src/Gateway/Dashboard/Assets/streams.js';

const stream = { id: 'a', next: 1_200, to: null, blocksPerSecond: 0.5, bytesPerSecond: 65_000, waitsFor: 'A block.',
  staleSeconds: null };

test('a current stream shows its rate and what it waits for', () => {
  assert.deepEqual(
    describeStream(stream, null), { age: null, speed: '0.5 blocks/s, 65.0 kB/s', position: '1,200', waitsFor: 'A block.' });
});

test('a stream of a silent gateway or of an old list shows its age, and no rate', () => {
  const silent = { ...stream, staleSeconds: 7, blocksPerSecond: null, bytesPerSecond: null };
  assert.deepEqual(describeStream(silent, null), { age: 7, speed: 'unknown', position: '1,200', waitsFor: '' });
  assert.equal(describeStream(silent, 20).age, 27);
  assert.equal(describeStream(stream, 20).speed, 'unknown');
});

test('the busiest stream is first, and streams with similar rates keep their order', () => {
  const streams = [['c', 66_000], ['b', 64_000], ['d', 9e7], ['a', null]].map(([id, bytesPerSecond]) => ({ id, bytesPerSecond }));
  assert.deepEqual(streams.toSorted(byLoad).map(s => s.id), ['d', 'b', 'c', 'a']);
});
