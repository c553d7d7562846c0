// The actions that the dashboard offers to a caller.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeAccess, missingScopes, rangeCommandsOf } from '../../../src/Gateway/Dashboard/Assets/access.js';

const caller = (name, ...scopes) => ({ access: { name, scopes } });

test('A caller lacks the scopes that the status omits, and all of them while there is no status', () => {
  assert.deepEqual(missingScopes(caller('a', 'read', 'sync')), ['admin']);
  assert.deepEqual(missingScopes(caller('a', 'read')), ['sync', 'admin', 'any']);
  assert.deepEqual(missingScopes(null), ['sync', 'admin', 'any']);
  assert.equal(describeAccess(caller('grafana', 'read'), true), 'The token "grafana" is in use, with the scope read.');
});

test('Only an owner or an administrator is offered commands for a range, and one of several owners cannot pause it', () => {
  const all = ['pause', 'resume', 'cancel'];
  assert.deepEqual(rangeCommandsOf(caller('a', 'sync'), { postedBy: ['b'] }), []);
  assert.deepEqual(rangeCommandsOf(caller('a', 'sync'), { postedBy: ['a', 'b'] }), ['resume', 'cancel']);
  assert.deepEqual(rangeCommandsOf(caller(null, 'sync'), { postedBy: [''] }), all);
  assert.deepEqual(rangeCommandsOf(caller('a', 'sync', 'admin'), { postedBy: ['b', 'c'] }), all);
  assert.deepEqual(rangeCommandsOf(caller('a', 'sync'), {}), []);
  assert.deepEqual(rangeCommandsOf(caller('a', 'sync'), { postedBy: ['a'], pausedBy: { name: 'b', isAdministrator: true } }), []);
});
