import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeActivity, describeNodes } from '../../../src/Gateway/Dashboard/Assets/cluster.js';
import {
  describeLostRequests, describeOrigin, describeShareSilo, selectShares, stagesOf,
} from '../../../src/Gateway/Dashboard/Assets/range-work.js';

test('the callers and the silo of a range are named, or unknown', () => {
  assert.equal(describeOrigin({ postedBy: ['', 'a'], silo: 's' }, true), 'Posted by a caller without a token and a; runs on s');
  assert.equal(describeOrigin({ postedBy: [...'abcde'] }, false), 'Posted by a, b, c and 2 others');
  assert.equal(describeOrigin({ postedBy: ['a'], silo: 's' }, true, true), 'Posted by a; ran on s');
  assert.equal(describeOrigin({}, true), 'Posted by an unknown caller; runs on an unknown silo');
});

test('omitted stages are unknown', () => {
  const stages = { stored: 60, quarantined: 10, requested: 5, missing: 25 };
  assert.deepEqual(stagesOf({ stored: 60, stages }), stages);
  assert.deepEqual(stagesOf({ stored: 60 }), { stored: 60 });
});

test('a folded range lists its largest shares and every banned peer', () => {
  const rows = [...'abcdef'].map(name => ({ name, sanction: name === 'f' ? 'banned' : undefined }));
  assert.equal(selectShares(rows, false).map(row => row.name).join(''), 'abcdf');
  assert.equal(selectShares(rows, true).length, 6);
});

test('the work of a silo is unknown if omitted, and has no rate if old', () => {
  const silo = { state: 'active', activity: { ranges: 0, peers: 2, blocksPerSecond: 120, bytesPerSecond: 400e3 } };
  assert.deepEqual(describeActivity(silo, false), ['0', '2', '120 blocks/s, 400 kB/s']);
  assert.deepEqual(describeActivity(silo, true), ['0', '2', '–']);
  assert.deepEqual(describeActivity({ ...silo, activity: { ranges: 0, peers: 2 } }, false), ['0', '2', 'unknown']);
  assert.deepEqual(describeActivity({ state: 'active' }, false), ['unknown', 'unknown', 'unknown']);
  assert.deepEqual(describeActivity({ state: 'lost' }, false), ['–', '–', '–']);
});

test('only a silo that responds has a number of nodes', () => {
  const nodes = [{ silo: 'a' }, { silo: 'b' }];
  const states = ['active', 'unreachable', 'lost'];
  assert.deepEqual(states.map(state => describeNodes({ name: 'a', state }, nodes)), ['1', 'unknown', '–']);
  assert.equal(describeNodes({ name: 'a', state: 'active' }, null), 'unknown');
});

test('requests that no peer has are explained after a silo has failed', () => {
  const range = { stages: { requested: 64 } };
  assert.match(describeLostRequests(range, { mayHaveLostSilo: true, peers: [{ inFlight: 3 }] }), /lost with a silo/);
  assert.equal(describeLostRequests(range, { mayHaveLostSilo: true, peers: [{ inFlight: 64 }] }), '');
  assert.equal(describeLostRequests(range, { mayHaveLostSilo: false, peers: [{ inFlight: 3 }] }), '');
});

test('A range that has not read the store yet has no count of stored blocks', () => {
  assert.deepEqual([stagesOf({ stored: 0 }), stagesOf({ stored: 5 })], [{}, { stored: 5 }]);
});

test('A peer is not shown as being on a silo that has ended', () => {
  const silos = [{ name: 'a', state: 'lost' }, { name: 'b', state: 'active' }];
  assert.deepEqual(['a', 'b', undefined].map(silo => describeShareSilo({ silo }, silos)), ['was on a', 'b', 'silo unknown']);
});
