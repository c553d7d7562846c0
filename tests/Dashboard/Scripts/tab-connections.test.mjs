// Selection of the browser tabs that follow live events.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ConnectionSlots } from '../../../src/Gateway/Dashboard/Assets/tab-connections.js';

/** Tabs of one browser that receive each other's messages immediately. */
function open(count) {
  const channels = [];
  const tabs = Array.from({ length: count }, () => {
    const channel = new EventTarget();
    channel.postMessage = data => {
      for (const other of channels.filter(c => c !== channel)) other.dispatchEvent(Object.assign(new Event('message'), { data }));
    };
    channels.push(channel);
    return new ConnectionSlots(channel);
  });
  return tabs;
}

const seated = tabs => tabs.map((tab, i) => tab.hasOne ? i : null).filter(i => i !== null);

test('The first three visible tabs get a connection, and the next one takes a released slot', t => {
  t.mock.timers.enable({ apis: ['Date'], now: 1_000 });
  const tabs = open(5);
  for (const tab of tabs) {
    tab.show(true);
    t.mock.timers.tick(10);
  }

  assert.deepEqual(seated(tabs), [0, 1, 2]);
  tabs[1].show(false);
  assert.deepEqual(seated(tabs.filter(tab => tab !== tabs[1])), [0, 1, 2]);
  tabs[1].show(true);   // behind all that were seen meanwhile
  assert.deepEqual(seated(tabs), [0, 2, 3]);
});

test('Tabs that open simultaneously release excess slots, and a crashed tab is not waited for', t => {
  t.mock.timers.enable({ apis: ['Date'], now: 1_000 });
  const tabs = open(5);
  for (const tab of tabs) tab.show(true);

  const first = seated(tabs);
  assert.equal(first.length, 3);
  const alive = tabs.filter((_, i) => i !== first[0]);
  for (let second = 0; second < 20; second += 5) {
    t.mock.timers.tick(5_000);
    for (const tab of alive) tab.sendHeartbeat();
  }

  assert.equal(seated(alive).length, 3);
});

test('Without a broadcast channel every tab gets a connection', () => {
  const tab = new ConnectionSlots(null);
  tab.show(true);
  assert.ok(tab.hasOne);
});
