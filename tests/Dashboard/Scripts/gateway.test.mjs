// How the page keeps its connection, and gives it back while nobody looks.

import assert from 'node:assert/strict';
import { test } from 'node:test';

globalThis.document = { baseURI: 'http://service/' };
globalThis.sessionStorage = globalThis.localStorage = { getItem: () => null };
const { Live } = await import('../../../src/Gateway/Dashboard/Assets/gateway.js');

/** A service whose streams say one event and stay open. */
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

test('A page that nobody sees holds no connection, and goes on where it was', async () => {
  const opened = serve(), heard = [], lost = [];
  const live = new Live({ begin: async () => {}, open() {}, event: type => heard.push(type), lost: e => lost.push(e), refused() {} });
  const running = live.run();
  await until(() => heard.length === 1);

  live.rest(true);
  await until(() => opened[0].signal.aborted);
  for (let turn = 0; turn < 20; turn++) await new Promise(resolve => setImmediate(resolve));
  assert.equal(opened.length, 1);

  live.rest(false);
  await until(() => heard.length === 2);
  assert.deepEqual(opened.map(o => o.last), [null, 'e-1']);
  assert.deepEqual(lost, []);
  live.close();
  await running;
});
