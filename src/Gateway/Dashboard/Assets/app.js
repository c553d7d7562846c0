// Dashboard entry point: loads a snapshot, follows live events, and renders changes.

import { describeLostAccess, missingScopes } from './access.js';
import { actions } from './actions.js';
import { byId, attribute, text } from './dom.js';
import { focusKeeper } from './focus.js';
import { clock, span } from './format.js';
import { forms, showExpiredLink } from './forms.js';
import { Live, Refused, token } from './gateway.js';
import { lists } from './lists.js';
import { Refresher, loadHistories, loadSnapshot, loadRest, loadRollout, loadStreams } from './loading.js';
import { Model, areMany, peersInEvents } from './model.js';
import { dropExpiredToken, followLink, hasLinkToken } from './sign-in.js';
import { ConnectionSlots } from './tab-connections.js';
import { healthView } from './health.js';

const restPeriod = 15;
const historyPeriod = 60;   // seconds; the first hour of a service is drawn more often
const pollPeriod = 3;       // seconds; a node drains for 10 by default
const heartbeatPeriod = 5;
const firstHeartbeatWaitMax = 10;
const listsWaitMax = 3_000; // ms; in an outage, the events arrive sooner than the lists
const slots = new ConnectionSlots(globalThis.BroadcastChannel ? new BroadcastChannel('opsync') : null);

let model = new Model();
let live = null;
let link = 'connecting';
let refusal = null;         // the gateway's reason for rejecting the connection
let retryAt = 0;
let drawing = false;
let isPolling = false;
let isLoadingView = false;
let loadedView = '';        // the chains that were on the screen at the last load
let seconds = 0;
const heldScopes = new Set();   // since the user last signed in or out in this tab
let openedAt = null;        // in seconds, until the connection has its first heartbeat

const reload = async () => {
  const own = model;
  // A failure is retried periodically, and so are the peers that events do not cover.
  const needsLists = own.unavailable.length > 0 || own.peers.length > peersInEvents;
  if (needsLists) await loadSnapshot(own).then(({ lists }) => lists, () => {});
  await loadRest(own);
  draw();
};
const refresher = new Refresher(() => model, draw);
const open = forms({
  chains: () => model.chains.map(c => c.name),
  nodeNames: () => model.nodes.map(n => n.name),
  status: () => model.status,
  async done(form, answer, values) {
    const set = { node: 'setNode', pause: 'setNode', range: 'setRange', peer: 'setPeer' }[form];
    const result = await (set ? model.answer(answer, thing => model[set](thing)) : answer);
    if (values.chain) refresher.ask(values.chain);
    reload();
    draw();
    return result;
  },
  tokenChanged() {
    heldScopes.clear();
    restart();
  },
});
const restoreFocus = focusKeeper();
const act = actions({ model: () => model, draw, open, reload });
const showLists = lists(act, () => model, draw);
const showHealth = healthView((remedy, incidents) => {
  const chain = model.details.get(incidents[0].chainId)?.chain;
  if (remedy === 'resume') act.resume(incidents.map(incident => incident.node));
  else open(remedy, chain ? { chain: chain.name } : {});
}, draw);

// --- Rendering -----------------------------------------------------------------------------------------------------

function draw() {
  if (drawing) return;
  drawing = true;
  requestAnimationFrame(() => {
    drawing = false;
    if (document.body.dataset.state === 'ready') showLists();
    showHead();
    restoreFocus();
    loadView();
  });
}

/** Among many chains, loads the details of those that have come onto the screen. */
async function loadView() {
  const own = model;
  const view = [own.chainsWithPanel, own.chainsWithRow].map(ids => [...ids].sort().join()).join(' ');
  if (isLoadingView || view === loadedView || !areMany(own.chains) || own.chainsWithPanel.size === 0) return;
  isLoadingView = true;
  loadedView = view;
  for (const chain of own.chainsIn(own.chainsWithPanel)) refresher.ask(chain.name);
  await Promise.all([loadRest(own), loadHistories(own)]);
  isLoadingView = false;
  draw();
}

function describeLink() {
  if (link === 'live' && model.ageOf('verdict') !== null) return ['old', 'not current'];
  return [link, { connecting: 'connecting', live: 'connected', lost: 'no connection', locked: 'not signed in' }[link]];
}

function showHead() {
  const state = document.body.dataset.state;
  const [linkState, label] = describeLink();
  attribute(byId('link'), 'data-link', linkState);
  text(byId('link-text'), label);
  attribute(document.body, 'data-lacks', state === 'ready' ? missingScopes(model.status).join(' ') : null);
  for (const scope of model.status?.access?.scopes ?? []) heldScopes.add(scope);
  text(byId('access-lost'), describeLostAccess(heldScopes, model.status, token.get() !== null));
  byId('retry').hidden = link !== 'lost';
  byId('verdict').hidden = state === 'locked';
  text(byId('version'), model.status?.version ?? '');
  if (link === 'lost' || state === 'ready') {
    showHealth(model, { state: link, refusal, wait: Math.ceil((retryAt - Date.now()) / 1000) });
  }

  const { status } = model;
  const uptime = linkState === 'live' && status ? status.uptimeSeconds + (model.now() - Date.parse(status.now)) / 1000 : null;
  text(byId('clock'), uptime === null ? '' : `${clock(new Date(model.now()))}, up ${span(uptime)}`);
}

function setState(state) {
  document.body.dataset.state = state;
  byId('locked').hidden = state !== 'locked';
  byId('content').hidden = state === 'locked';
  for (const button of document.querySelectorAll('#open-add, [data-add]')) button.disabled = state !== 'ready';
}

// --- Live events ---------------------------------------------------------------------------------------------------

const namesOf = verdict => `${verdict?.state} ${verdict?.troubles.map(t => t.id).join()}`;

/** Shows the content. Only a heartbeat, or its absence, tells whether the loaded values are current. */
function becomeReady() {
  if (document.body.dataset.state === 'loading') setState('ready');
}

function takeHeartbeat(heartbeat) {
  const hadProblem = model.freshness.problem !== null;
  model.receive('heartbeat', heartbeat);
  link = 'live';
  openedAt = null;
  text(byId('alarm'), heartbeat.problem ?? '');
  becomeReady();
  if (hadProblem && heartbeat.problem === null) reload().then(() => loadHistories(model)).then(draw);
  draw();
}

function take(type, data) {
  if (type === 'heartbeat') {
    takeHeartbeat(data);
    return;
  }

  const names = namesOf(model.verdict);   // ignores changing numbers
  const isFolded = areMany(model.chains) && model.details.has(data.chainId) && !model.chainsWithPanel.has(data.chainId);

  // A chain's panel is updated from its details, which agree with each other, and which have what its event omits.
  const hasDetails = type === 'chain' && !isFolded && model.details.has(data.chainId)
    && !model.details.get(data.chainId).isPlaceholder;
  if (!hasDetails) model.receive(type, data);
  if ((type === 'chain' && !isFolded) || type === 'reorganisation') refresher.ask(data.name ?? data.chain);
  if (type === 'range' && !isFolded && model.details.has(data.chainId)) refresher.ask(model.nameOfChain(data.chainId));
  if (namesOf(model.verdict) !== names) {
    text(byId('announcer'), data.text);
    reload();
  }

  draw();
}

/** Loads what has no live event. One request at a time keeps a slow service from using up the browser's connections. */
async function poll() {
  if (isPolling) return;
  isPolling = true;
  await loadRollout(model);
  draw();
  await loadStreams(model);
  isPolling = false;
  draw();
}

function start() {
  live?.close();
  refresher.stop();
  const own = model = new Model();
  link = 'connecting';
  openedAt = null;
  loadedView = '';
  setState('loading');
  byId('locked-form').reset();   // a typed token must not reappear after a sign-out
  text(byId('verdict-title'), 'Loading …');
  text(byId('verdict-more'), '');
  attribute(byId('verdict'), 'data-tone', 'plain');
  draw();
  const mine = live = new Live({
    async begin() {
      const { lists } = await loadSnapshot(own);
      const loading = Promise.all([lists, loadRest(own), loadHistories(own), loadRollout(own)]).then(draw);
      loading.then(() => loadStreams(own)).then(draw);
      await Promise.race([loading, new Promise(resolve => setTimeout(resolve, listsWaitMax))]);
    },
    open() {
      openedAt = seconds;
    },
    event: take,
    lost(error, delay) {
      text(byId('alarm'), 'The connection to the service is lost.');
      link = 'lost';
      openedAt = null;
      refusal = error instanceof Refused ? error.message : null;
      retryAt = Date.now() + delay;
      own.freshness.disconnect();
      if (own.status) becomeReady();
      draw();
    },
    async refused(error) {
      const isDropped = await dropExpiredToken();
      if (live !== mine) return;
      if (isDropped) {
        heldScopes.add('admin');   // the generated token had it, also if it expired before this page was loaded
        start();
        return;
      }

      link = 'locked';
      openedAt = null;
      refresher.stop();
      model = new Model();
      setState('locked');
      text(byId('locked-why'), token.get() || error.code !== 'unauthorized' ? error.message : 'Nothing is shown without one.');
      draw();
      byId('locked-token').focus();
    },
  }, slots);
  mine.rest(document.hidden);
  mine.run();
}

function restart() {
  start();
  byId('main').focus();
}

async function signIn() {
  if (await followLink()) start();
  else showExpiredLink();
}

token.onChange(() => {
  for (const dialog of document.querySelectorAll('dialog[open]')) dialog.close();
  restart();
});

// A new link to a page that is already open changes only the fragment.
addEventListener('hashchange', () => hasLinkToken() && signIn());
byId('retry').addEventListener('click', () => live.retryNow());
addEventListener('online', () => live.retryNow());
document.addEventListener('visibilitychange', () => {
  slots.show(!document.hidden);
  live.rest(document.hidden);
  if (document.hidden && link === 'live') link = 'connecting';
  if (document.hidden) openedAt = null;
  if (!document.hidden && link === 'lost') live.retryNow();
});
addEventListener('pagehide', () => slots.show(false));
addEventListener('pageshow', () => slots.show(!document.hidden));
setInterval(() => {
  seconds++;
  if (seconds % heartbeatPeriod === 0) slots.sendHeartbeat();
  if (link === 'live' && !document.hidden) {
    if (seconds % restPeriod === 0) reload();
    if (seconds % pollPeriod === 0) poll();
    if (seconds % (model.hours === 1 ? restPeriod : historyPeriod) === 0) loadHistories(model).then(draw);
  }

  // A proxy that buffers the stream accepts the connection, but passes on no heartbeat.
  if (openedAt !== null && seconds - openedAt >= firstHeartbeatWaitMax) {
    link = 'live';
    becomeReady();
  }

  if (link !== 'locked') draw();
}, 1_000);
slots.show(!document.hidden);
start();
if (hasLinkToken()) signIn();
