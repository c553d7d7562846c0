// The dashboard keeps its connection open, and releases it while the tab is hidden.

import assert from 'node:assert/strict';
import { test } from 'node:test';

globalThis.document = { baseURI: 'http://service/' };
globalThis.sessionStorage = globalThis.localStorage = { getItem: () => null };
const { Live } = await import('../../../src/Gateway/Dashboard/Assets/gateway.js');

/** A service whose streams send one event and stay open. */
function serve() {
  const opened = [];
  globalThis.fetch = async (url, { headers, signal }) => {
    opened.push({ last: headers['Last-Event-ID'] ?? null, signal });
    const body = new ReadableStream({
      start(controller) {
        controller.enqueue(new TextEncoder().encode(`id: e-${opened.length}\nevent: chain\ndata: {}\n\n`));
        signal.addEventListener('abort', () => controller.error(signal.reason));
      },
    });
    return new Response(body);
  };
  return opened;
}

const until = async condition => { while (!condition()) await new Promise(resolve => setImmediate(resolve)); };

test('A hidden tab holds no connection and resumes where it stopped', async () => {
  const opened = serve(), events = [], lost = [];
  const live = new Live({ begin: async () => {}, open() {}, event: type => events.push(type),
    lost: e => lost.push(e), refused() {} });
  const running = live.run();
  await until(() => events.length === 1);

  live.rest(true);
  await until(() => opened[0].signal.aborted);
  for (let turn = 0; turn < 20; turn++) await new Promise(resolve => setImmediate(resolve));
  assert.equal(opened.length, 1);

  live.rest(false);
  await until(() => events.length === 2);
  assert.deepEqual(opened.map(o => o.last), [null, 'e-1']);
  assert.deepEqual(lost, []);
  live.close();
  await running;
});
