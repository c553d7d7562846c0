// The sentences that state the outcome of an action.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describePeerResult, describeResumes, describeStateResult } from '../../../src/Gateway/Dashboard/Assets/outcomes.js';

test('Resuming several nodes reports each outcome', () => {
  const timeout = Object.assign(new Error('Timed out.'), { isOutcomeUnknown: true });
  const results = [
    { value: { state: 'atTip' } }, { value: { state: 'paused' } }, { reason: new Error('Gone.') }, { reason: timeout },
  ];
  assert.equal(
    describeResumes([...'abcd'], results),
    'Resumed a. Still paused or stopped: b. Failed to resume c: Gone. The result for d is unknown: Timed out.');
  assert.equal(describeResumes(['a'], results.slice(0, 1)), 'Resumed a. Its state is "at the tip".');
});

test('A peer is reported as removed or unblocked only if it is', () => {
  const blocked = { state: 'blocked', bannedUntil: null };
  assert.equal(describePeerResult('remove', 'rpc:a', null), 'Removed peer rpc:a.');
  assert.match(describePeerResult('remove', 'rpc:a', { state: 'ok' }), /is listed again/);
  assert.equal(describePeerResult('unblock', 'rpc:a', blocked), 'Peer rpc:a is blocked until unblocked.');
  assert.match(describePeerResult('protect', 'rpc:a', { ...blocked, protected: true }), /is protected .* still blocked/);
});

test('A state is reported as removed only if the service no longer has it', () => {
  const outcomes = [null, { state: 'cancelled' }, { state: 'running' }].map(after => describeStateResult({ number: 7 }, after));
  assert.deepEqual(outcomes, [
    'Removed the state of block 7.',
    'Canceled the fetch of the state of block 7.',
    'The fetch of the state of block 7 is running.',
  ]);
});
