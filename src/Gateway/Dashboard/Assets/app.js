// Dashboard entry point: loads a snapshot, follows live events, and renders changes.

import { actions } from './actions.js';
import { byId, attribute, text } from './dom.js';
import { clock, span } from './format.js';
import { forms, showExpiredLink } from './forms.js';
import { Live, token } from './gateway.js';
import { lists } from './lists.js';
import { Refresher, loadHistories, loadSnapshot, loadRest, loadRollout } from './loading.js';
import { Model, areMany } from './model.js';
import { dropExpiredToken, followLink, hasLinkToken } from './sign-in.js';
import { ConnectionSlots } from './tab-connections.js';
import { healthView } from './health.js';

const restPeriod = 15;
const historyPeriod = 60;   // seconds; the first hour of a service is drawn more often
const rolloutPeriod = 3;    // seconds; a node drains for 10 by default
const heartbeatPeriod = 5;
const slots = new ConnectionSlots(globalThis.BroadcastChannel ? new BroadcastChannel('opsync') : null);

let model = new Model();
let live = null;
let link = 'connecting';
let lostAt = null;
let retryAt = 0;
let drawing = false;
let isPollingRollout = false;
let isLoadingView = false;
let loadedView = '';        // the chains that were on the screen at the last load
let seconds = 0;

const reload = async () => {
  const own = model;
  // A failure is retried periodically.
  if (own.unavailable.length > 0) await loadSnapshot(own.chainsWithPanel).then(snapshot => own.load(snapshot), () => {});
  await loadRest(own);
  draw();
};
const refresher = new Refresher(detail => {
  model.setDetail(detail);
  draw();
});
const open = forms({
  chains: () => model.chains.map(c => c.name),
  nodeNames: () => model.nodes.map(n => n.name),
  status: () => model.status,
  async done(form, answer, values) {
    const set = { node: 'setNode', pause: 'setNode', range: 'setRange', peer: 'setPeer' }[form];
    if (set) await model.answer(answer, thing => model[set](thing));
    else await answer;
    if (values.chain) refresher.ask(values.chain);
    await reload();
  },
  tokenChanged() {
    start();
    byId('main').focus();
  },
});
const act = actions({ model: () => model, draw, open, reload });
const showLists = lists(act, () => model, draw);
const showHealth = healthView((remedy, incident) => {
  const node = model.nodes.find(n => n.name === incident.node);
  const chain = model.details.get(incident.chainId)?.chain;
  if (remedy === 'resume') act.node('resume', node);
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

function showHead() {
  const state = document.body.dataset.state;
  attribute(byId('link'), 'data-link', link);
  document.body.classList.toggle('stale', link === 'lost');
  text(byId('link-text'), { connecting: 'connecting', live: 'connected', lost: 'no connection', locked: 'not signed in' }[link]);
  byId('retry').hidden = link !== 'lost';
  byId('verdict').hidden = state === 'locked';
  text(byId('version'), model.status?.version ?? '');
  if (link === 'lost' || state === 'ready') {
    showHealth(model, { state: link, since: lostAt && clock(new Date(lostAt)), wait: Math.ceil((retryAt - Date.now()) / 1000) });
  }

  const uptime = link === 'live' ? model.status.uptimeSeconds + (model.now() - Date.parse(model.status.now)) / 1000 : null;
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

function take(type, data) {
  const hasChanged = type === 'verdict' && namesOf(data) !== namesOf(model.verdict);   // ignores changing numbers
  const isFolded = areMany(model.chains) && model.details.has(data.chainId) && !model.chainsWithPanel.has(data.chainId);
  if ((type === 'chain' && !isFolded) || type === 'reorganisation') refresher.ask(data.name ?? data.chain);
  else model.receive(type, data);
  if (type === 'range' && !isFolded) refresher.ask(model.nameOfChain(data.chainId));   // the chain panel shows its blocks
  if (hasChanged) {
    text(byId('announcer'), data.text);
    reload();
  }

  draw();
}

/** Allows one request at a time, so that a slow service does not use up the browser's connections. */
async function pollRollout() {
  if (isPollingRollout) return;
  isPollingRollout = true;
  await loadRollout(model);
  isPollingRollout = false;
  draw();
}

function start() {
  live?.close();
  refresher.stop();
  const own = model = new Model();
  link = 'connecting';
  lostAt = null;
  loadedView = '';
  setState('loading');
  text(byId('verdict-title'), 'Loading …');
  text(byId('verdict-more'), '');
  attribute(byId('verdict'), 'data-tone', 'plain');
  draw();
  const mine = live = new Live({
    async begin() {
      own.load(await loadSnapshot(own.chainsWithPanel));
      await Promise.all([loadRest(own), loadHistories(own), loadRollout(own)]);
      if (live !== mine) return;
      setState('ready');
      draw();
    },
    open() {
      link = 'live';
      lostAt = null;
      text(byId('alarm'), '');
      draw();
    },
    event: take,
    lost(error, delay) {
      if (link !== 'lost') {
        lostAt = link === 'live' ? model.now() : null;
        text(byId('alarm'), 'The connection to the service is lost.');
      }

      link = 'lost';
      retryAt = Date.now() + delay;
      draw();
    },
    async refused(error) {
      const isDropped = await dropExpiredToken();
      if (live !== mine) return;
      if (isDropped) {
        start();
        return;
      }

      link = 'locked';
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

async function signIn() {
  if (await followLink()) start();
  else showExpiredLink();
}

// A new link to a page that is already open changes only the fragment.
addEventListener('hashchange', () => hasLinkToken() && signIn());
byId('retry').addEventListener('click', () => live.retryNow());
addEventListener('online', () => live.retryNow());
document.addEventListener('visibilitychange', () => {
  slots.show(!document.hidden);
  live.rest(document.hidden);
  if (!document.hidden && link === 'lost') live.retryNow();
});
addEventListener('pagehide', () => slots.show(false));
addEventListener('pageshow', () => slots.show(!document.hidden));
setInterval(() => {
  seconds++;
  if (seconds % heartbeatPeriod === 0) slots.sendHeartbeat();
  if (link === 'live' && !document.hidden) {
    if (seconds % restPeriod === 0) reload();
    if (seconds % rolloutPeriod === 0) pollRollout();
    if (seconds % (model.hours === 1 ? restPeriod : historyPeriod) === 0) loadHistories(model).then(draw);
  }

  if (link === 'live' || link === 'lost') draw();
}, 1_000);
slots.show(!document.hidden);
start();
if (hasLinkToken()) signIn();
