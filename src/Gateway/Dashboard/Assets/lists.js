// Renders everything below the headline from the model.

import { chainView } from './chains.js';
import { gatewayTable } from './cluster.js';
import { Keyed, attribute, byId, make, text } from './dom.js';
import { describeFolded } from './fleet.js';
import { count, moment } from './format.js';
import { chainsShown } from './model.js';
import { nodeTable } from './node-table.js';
import { historyView } from './history.js';
import { peerView } from './peers.js';
import { jobView, rangeView } from './ranges.js';
import { actionButton, ageLabel, shorten } from './row.js';
import { siloTable } from './silos.js';
import { sourceTable } from './sources.js';
import { streamTable } from './streams.js';
import { isEnded, isStalled, isUnread, listed, summarizePeers, withReasons } from './labels.js';

const rangesShown = 8;
const peersShown = 8;
const jobsShown = 6;

function blockedView(act, model) {
  const asOf = ageLabel();
  const subject = make('code');
  const until = make('span.quiet');
  const button = actionButton('admin', 'Unblock');
  button.addEventListener('click', () => act.unblock(subject.textContent));
  return {
    root: make('li', {}, subject, until, asOf, button),
    update(entry) {
      asOf.show(this.root, model().ageOf('blocked'));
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
  const showNodes = nodeTable(act.node, model, redraw);
  const showSources = sourceTable(redraw);
  const showStreams = streamTable(act.stream, redraw);
  const showSilos = siloTable();
  const showGateways = gatewayTable();
  const chains = new Keyed(byId('chains'), () => chainView(act.chain, model));
  const ranges = new Keyed(byId('ranges'), () => rangeView(act.range, model));
  const jobs = new Keyed(byId('jobs'), () => jobView(act.state, model));
  const peers = new Keyed(byId('peers'), () => peerView(act.peer, model), byId('peer-head'));
  const blocked = new Keyed(byId('blocked-list'), () => blockedView(act, model));
  const fewRanges = shorten(byId('ranges-rest'), byId('ranges-all'), rangesShown, redraw);
  const fewPeers = shorten(byId('peers-rest'), byId('peers-all'), peersShown, redraw);
  const fewChains = shorten(byId('chains-rest'), byId('chains-all'), chainsShown, redraw);
  const showHistory = historyView();

  function showChains(known) {
    const all = known.chainsByUrgency;
    const shown = fewChains(all, all.filter(chain => !known.isHealthy(chain)).length);
    known.chainsWithPanel = new Set(shown.map(chain => chain.chainId));
    chains.show(shown.map(chain => known.details.get(chain.chainId)), detail => detail.chain.chainId);
    const folded = all.slice(shown.length)
      .map(chain => ({ isHealthy: known.isHealthy(chain), age: known.ageOf('chain', chain.chainId) }));
    text(byId('chains-hidden'), describeFolded(folded));
    byId('chains-unknown').hidden = all.length > 0;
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
    byId('ranges-section').hidden = all.length === 0 && work.length === 0;
    const isCurrent = open.every(range => range.state !== 'unknown' && known.ageOf('range', range.id) === null);
    text(
      byId('ranges-sum'),
      open.length === 0 || !isCurrent ? '' : `${count(open.length)} open${stalled > 0 ? `, ${count(stalled)} stalled` : ''}`,
    );
  }

  function showPeers(known) {
    const all = known.peers;
    const most = all.reduce((top, p) => Math.max(top, p.bytes), 0);
    const shown = fewPeers(all);
    const hadOutage = known.mayHaveLostSilo || known.incidents.some(({ code }) => code === 'databaseUnavailable');
    peers.show(shown.map(peer => ({ peer, most, hadOutage })), item => item.peer.peerId);
    byId('peers').hidden = all.length === 0;
    byId('peers-saved').hidden = all.length === 0 || !hadOutage;
    const isUnknown = known.unavailable.includes('peers') || known.chains.some(c => known.ageOf('chain', c.chainId) !== null);
    byId('peers-empty').hidden = all.length > 0 || isUnknown;
    byId('peers-unknown').hidden = all.length > 0 || !isUnknown;
    text(byId('peers-hidden'), shown.length < all.length ? `${count(all.length - shown.length)} more` : '');
    const isCurrent = all.every(peer => !isUnread(peer) && known.ageOf('peer', peer.peerId) === null);
    text(byId('peers-sum'), isCurrent ? summarizePeers(all) : '');
    const networks = known.blocked.filter(b => b.kind !== 'peer' && b.byOperator);
    blocked.show(networks, entry => entry.subject);
    byId('blocked').hidden = networks.length === 0;
  }

  return () => {
    const known = model();
    const lacking = listed(known.unavailable);
    const noun = known.unavailable.length === 1 ? 'list' : 'lists';
    text(byId('unavailable'), lacking && `The ${noun} of ${lacking} may be incomplete.`);
    showNodes();
    showChains(known);
    showSources(known);
    showSilos(known);
    showGateways(known);
    showRanges(known);
    showStreams(known);
    showPeers(known);
    showHistory(known);
  };
}
