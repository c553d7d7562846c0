// Renders everything below the headline from the model.

import { chainView } from './chains.js';
import { Keyed, attribute, byId, make, text } from './dom.js';
import { count, moment, plural } from './format.js';
import { nodeView } from './nodes.js';
import { historyView } from './history.js';
import { peerView } from './peers.js';
import { jobView, rangeView } from './ranges.js';
import { shorten } from './row.js';
import { isEnded, isStalled, nodeState, periodName, peerStatus, withReasons } from './labels.js';

const nodesShown = 12;
const rangesShown = 8;
const peersShown = 8;
const jobsShown = 6;

/** Shows one tile per collapsed node, in the color of its state. */
function showHidden(hidden) {
  const tiles = byId('nodes-tiles');
  const tones = hidden.map(n => nodeState(n)[0]);
  const state = tones.join();
  if (tiles.drawn === state) return;
  tiles.drawn = state;
  tiles.replaceChildren(...tones.map(tone => make('i', { 'data-tone': tone })));
  const calm = hidden.every(n => n.state === 'atTip' || n.state === 'standby');
  text(byId('nodes-hidden'), hidden.length === 0 ? '' : `${count(hidden.length)} more${calm ? ', all at the tip' : ''}`);
}

function blockedView(act) {
  const subject = make('code');
  const until = make('span.quiet');
  const button = make('button.small', { type: 'button' }, 'Unblock');
  button.addEventListener('click', () => act.unblock(subject.textContent));
  return {
    root: make('li', {}, subject, until, button),
    update(entry) {
      text(subject, entry.subject);
      text(
        until,
        entry.until && Date.parse(entry.until) < 8e12 ? `until ${moment(new Date(entry.until))}` : 'until unblocked',
      );
      attribute(button, 'aria-label', `Unblock ${entry.subject}`);
    },
  };
}

/** Returns the render function. act holds the actions for each kind of item. */
export function lists(act, model, redraw) {
  const nodes = new Keyed(byId('nodes'), () => nodeView(act.node, model), byId('node-head'));
  const chains = new Keyed(byId('chains'), () => chainView(act.chain, model));
  const ranges = new Keyed(byId('ranges'), () => rangeView(act.range, model));
  const jobs = new Keyed(byId('jobs'), () => jobView(act.state, model));
  const peers = new Keyed(byId('peers'), () => peerView(act.peer, model), byId('peer-head'));
  const blocked = new Keyed(byId('blocked-list'), () => blockedView(act));
  const fewNodes = shorten(byId('nodes-rest'), byId('nodes-all'), nodesShown, redraw);
  const fewRanges = shorten(byId('ranges-rest'), byId('ranges-all'), rangesShown, redraw);
  const fewPeers = shorten(byId('peers-rest'), byId('peers-all'), peersShown, redraw);
  const showHistory = historyView();

  function showNodes(known) {
    const all = known.nodes;
    const shown = fewNodes(all, all.filter(n => known.problemOf(n, true)).length);
    nodes.show(shown, node => node.name);
    showHidden(all.slice(shown.length));
    text(byId('nodes-period'), `Lag over ${periodName(known.hours)}`);
    byId('nodes').hidden = all.length === 0;
    byId('nodes-empty').hidden = all.length > 0;
  }

  function showRanges(known) {
    const all = known.ranges;
    const open = all.filter(r => !isEnded(r));
    const stalled = open.filter(isStalled).length;
    const shown = fewRanges(all);
    ranges.show(withReasons(shown), item => item.range.id);
    text(byId('ranges-hidden'), shown.length < all.length ? `${count(all.length - shown.length)} more` : '');
    const work = [...known.jobs].flatMap(([chainId, { targets, states }]) =>
      [...targets.map(job => ({ kind: 'target', chainId, job })), ...states.map(job => ({ kind: 'state', chainId, job }))]);
    const running = ({ job }) => job.state === 'running';
    jobs.show(
      [...work.filter(running), ...work.filter(item => !running(item)).slice(0, jobsShown)],
      ({ kind, chainId, job }) => `${kind}/${chainId}/${job.hash}`,
    );
    byId('ranges-box').hidden = all.length === 0;
    byId('jobs').hidden = work.length === 0;
    byId('ranges-empty').hidden = all.length > 0 || work.length > 0;
    text(
      byId('ranges-sum'),
      open.length === 0 ? '' : `${count(open.length)} open${stalled > 0 ? `, ${count(stalled)} stalled` : ''}`,
    );
  }

  function showPeers(known) {
    const all = known.peers;
    const most = all.reduce((top, p) => Math.max(top, p.bytes), 0);
    const shown = fewPeers(all);
    peers.show(shown.map(peer => ({ peer, most })), item => item.peer.peerId);
    byId('peers').hidden = all.length === 0;
    byId('peers-empty').hidden = all.length > 0;
    text(byId('peers-hidden'), shown.length < all.length ? `${count(all.length - shown.length)} more` : '');
    text(
      byId('peers-sum'),
      all.length === 0
        ? ''
        : `${count(all.filter(p => peerStatus(p) === 'ok').length)} of ${plural(all.length, 'peer')} usable`,
    );
    const networks = known.blocked.filter(b => b.kind !== 'peer' && b.byOperator);
    blocked.show(networks, entry => entry.subject);
    byId('blocked').hidden = networks.length === 0;
  }

  return () => {
    const known = model();
    showNodes(known);
    chains.show([...known.details.values()], detail => detail.chain.chainId);
    showRanges(known);
    showPeers(known);
    showHistory(known);
  };
}
