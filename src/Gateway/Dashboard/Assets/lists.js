// Renders everything below the headline from the model.

import { chainView } from './chains.js';
import { gatewayTable } from './cluster.js';
import { Keyed, attribute, byId, make, text } from './dom.js';
import { describeFolded } from './fleet.js';
import { count } from './format.js';
import { chainsShown } from './model.js';
import { nodeTable } from './node-table.js';
import { historyView } from './history.js';
import { peerView } from './peers.js';
import { jobView, rangeView } from './ranges.js';
import { actionButton, ageLabel, shorten } from './row.js';
import { siloTable } from './silos.js';
import { sourceTable } from './sources.js';
import { streamTable } from './streams.js';
import {
  describeFoldedPeers, describeUntil, isEnded, isStalled, isUnread, listed, peerName, summarizePeers, withReasons,
} from './labels.js';

const rangesShown = 8;
const peersShown = 8;
const jobsShown = 6;
const blockedShown = 8;

function blockedView(act, model) {
  let entry = null;
  const asOf = ageLabel();
  const subject = make('code');
  const until = make('span.quiet');
  const button = actionButton('admin', 'Unblock');
  button.addEventListener('click', () => act.unblock(entry));
  return {
    root: make('li', {}, subject, until, asOf, button),
    update(next) {
      entry = next;
      asOf.show(this.root, model().ageOf('blocked'));
      text(subject, entry.kind === 'peer' ? `peer ${peerName(entry.subject)}` : entry.subject);
      attribute(subject, 'title', entry.subject);
      text(until, describeUntil(entry.until));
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
  const fewRanges = shorten('ranges', rangesShown, redraw, { command: 'opsync ranges' });
  const fewJobs = shorten('jobs', jobsShown, redraw);
  const fewPeers = shorten('peers', peersShown, redraw, { describe: describeFoldedPeers, command: 'opsync peers' });
  const fewBlocked = shorten('blocked', blockedShown, redraw, { command: 'opsync peers blocked' });
  const rowOf = chain => ({ isHealthy: model().isHealthy(chain), age: model().ageOf('chain', chain.chainId) });
  const fewChains = shorten('chains', chainsShown, redraw, { describe: hidden => describeFolded(hidden.map(rowOf)) });
  const showHistory = historyView(redraw);

  function showChains(known) {
    const all = known.chainsByUrgency;
    const shown = fewChains(all, { pinned: all.filter(chain => !known.isHealthy(chain)).length });
    known.chainsWithPanel = new Set(shown.map(chain => chain.chainId));
    chains.show(shown.map(chain => known.details.get(chain.chainId)), detail => detail.chain.chainId);
    byId('chains-unknown').hidden = all.length > 0;
  }

  function showRanges(known) {
    const { openRanges: open, endedRanges: ended } = known;
    const all = [...open, ...ended];
    const stalled = open.filter(isStalled).length;
    const shown = fewRanges(all, { unloaded: known.countUnloaded('endedRanges', ended) });
    ranges.show(withReasons(shown).map((item, i) => ({ ...item, isFirst: i === 0 })), item => item.range.id);
    const work = [...known.jobs].flatMap(([chainId, { targets, states }]) =>
      [...targets.map(job => ({ kind: 'target', chainId, job })), ...states.map(job => ({ kind: 'state', chainId, job }))]);
    const { running = [], over = [] } = Object.groupBy(work, ({ job }) => (job.state === 'running' ? 'running' : 'over'));
    jobs.show(
      fewJobs([...running, ...over], { pinned: running.length }),
      ({ kind, chainId, job }) => `${kind}/${chainId}/${job.hash}`,
    );
    byId('ranges-box').hidden = all.length === 0;
    byId('jobs-box').hidden = work.length === 0;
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
    const shown = fewPeers(all, { unloaded: known.countUnloaded('peers', all) });
    const hadOutage = known.mayHaveLostSilo || known.incidents.some(({ code }) => code === 'databaseUnavailable');
    peers.show(shown.map(peer => ({ peer, most, hadOutage })), item => item.peer.peerId);
    byId('peers').hidden = all.length === 0;
    byId('peers-saved').hidden = all.length === 0 || !hadOutage;
    const isUnknown = known.unavailable.includes('peers') || known.chains.some(c => known.ageOf('chain', c.chainId) !== null);
    byId('peers-empty').hidden = all.length > 0 || isUnknown;
    byId('peers-unknown').hidden = all.length > 0 || !isUnknown;
    const isCurrent = all.every(peer => !isUnread(peer) && known.ageOf('peer', peer.peerId) === null);
    text(byId('peers-sum'), isCurrent ? summarizePeers(all) : '');
  }

  /** Shows the entries of the blocklist, except the peers that have a row in the peer table. */
  function showBlocked(known) {
    const listedPeers = new Set(known.peers.map(peer => peer.peerId));
    const entries = known.blocked.filter(entry => !listedPeers.has(entry.subject));
    const unloaded = known.countUnloaded('blocked', known.blocked);
    blocked.show(fewBlocked(entries, { unloaded }), entry => entry.subject);
    byId('blocked').hidden = entries.length + unloaded === 0;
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
    showBlocked(known);
    showHistory(known);
  };
}
