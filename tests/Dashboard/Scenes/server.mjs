// Serves the dashboard with scripted responses, one path per scene: node tests/Dashboard/Scenes/server.mjs [PORT]

import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { fileURLToPath } from 'node:url';
import { resetIncidentIds } from './answers.mjs';
import { scenes } from './scenes.mjs';

const source = new URL('../../../src/Gateway/Dashboard/', import.meta.url);
const types = { html: 'text/html; charset=utf-8', css: 'text/css; charset=utf-8', js: 'text/javascript; charset=utf-8',
  svg: 'image/svg+xml' };

// The policy of the gateway itself, so that what breaks it there breaks it here.
const endpoints = await readFile(new URL('DashboardEndpoints.cs', source), 'utf8');
const policy = [...endpoints.match(/ContentPolicy =.*?";\n/s)[0].matchAll(/"([^"]*)"/g)].map(m => m[1]).join('');

async function file(response, name) {
  const bytes = await readFile(new URL(`Assets/${name}`, source));
  response.writeHead(200, { 'Content-Type': types[name.split('.').at(-1)], 'Content-Security-Policy': policy,
    'Cache-Control': 'no-store' });
  response.end(bytes);
}

function json(response, status, body) {
  response.writeHead(status, { 'Content-Type': 'application/json' });
  response.end(JSON.stringify(body));
}

function page(items, query) {
  const start = Number(query.get('cursor') ?? 0), end = start + Number(query.get('limit') ?? 50);
  return { items: items.slice(start, end), next: end < items.length ? String(end) : null, total: items.length };
}

/** The answer of a scene to a GET below /v1, or undefined. */
function answer(scene, path, query) {
  const [kind, name, part] = path.split('/');
  const list = items => page(items, query);
  const isNamed = ({ chain }) => chain.name === decodeURIComponent(name ?? '') || String(chain.chainId) === name;
  const detail = kind === 'chains' ? scene.chains.find(isNamed) : null;
  switch (kind) {
    case 'status': return {
      version: scene.version ?? '0.4.0', now: new Date(scene.now).toISOString(), uptimeSeconds: scene.uptime,
      anonymous: scene.anonymous, access: scene.access, chains: scene.chains.map(c => c.chain), verdict: scene.verdict,
    };
    case 'incidents': return list(scene.incidents);
    case 'nodes': return list(scene.nodes);
    case 'fleet': return scene.rollout;
    case 'peers': return list(scene.peers);
    case 'streams': return list(scene.streams ?? []);
    case 'blocked': return list(scene.blocked);
    case 'ranges': return list(scene.ranges.filter(r => (query.get('state') === 'open') === ['running',
      'paused'].includes(r.state)));
    case 'chains':
      if (!detail) return undefined;
      if (!part) return detail;
      return {
        history: scene.histories.find(h => h.chainId === detail.chain.chainId)?.at(Number(query.get('hours'))),
          states: list(scene.states[detail.chain.chainId] ?? []),
        targets: list(scene.targets[detail.chain.chainId] ?? []), store: detail.chain.store,
      }[part];
  }
}

const server = createServer(async (request, response) => {
  try {
    const url = new URL(request.url, 'http://localhost'), [, name, ...rest] = url.pathname.split('/'), path = rest.join('/');
    if (!scenes[name]) return json(response, 404, { scenes: Object.keys(scenes) });
    if (path === '') return await file(response, 'index.html');
    if (rest[0] === 'page') return await file(response, rest[1]);
    resetIncidentIds();
    const scene = scenes[name](Date.now());
    if (scene.locked || (scene.rejectsTokens && request.headers.authorization)) {
      return json(response, 401, { code: 'unauthorized', detail: 'This needs a token.' });
    }

    if (path === 'v1/events') {
      response.writeHead(200, { 'Content-Type': 'text/event-stream' });
      response.write('retry: 2000\n\nevent: reset\ndata: {}\n\n');
      const { problem = null, stale = [] } = scene;
      const send = (type, data) => response.write(`event: ${type}\ndata: ${JSON.stringify(data)}\n\n`);
      const beat = () => {
        if (scene.advances) send('chain', scenes[name](Date.now()).chains[0].chain);
        send('heartbeat', { at: new Date(), problem, stale });
      };
      beat();
      if (scene.lost) response.end();
      if (scene.lost || scene.silent) return;
      const timer = setInterval(beat, 1_000);
      response.on('close', () => clearInterval(timer));
      return;
    }

    if (scene.unavailable?.test(path)) return json(response, 503, { code: 'unavailable', detail: 'The database is down.' });
    if (request.method !== 'GET') return json(response, 409, { code: 'scene', detail: 'Nothing can be changed in a scene.' });
    const found = answer(scene, path.slice('v1/'.length), url.searchParams);
    return found === undefined ? json(response, 404, { code: 'not-found',
      detail: 'A scene has nothing there.' }) : json(response, 200, found);
  } catch (error) {
    return json(response, 500, { code: 'error', detail: String(error) });
  }
});

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  server.listen(Number(process.argv[2] ?? 0), '127.0.0.1', () => console.log(`http://127.0.0.1:${server.address().port}/`));
}
