// How the work of a range is divided: its callers and silo, its blocks by stage, and each peer's share.

import { Keyed, attribute, make, text } from './dom.js';
import { bytes, count, plural } from './format.js';
import { isEnded, listed, peerName, peerStatus } from './labels.js';
import { chip } from './row.js';
import { upToAnchor } from './scale.js';

const stageNames = ['stored', 'quarantined', 'requested', 'missing'];
const callersShown = 3;
const sharesShown = 4;

function describeCallers(names) {
  if (!names) return 'an unknown caller';
  const all = names.map(name => name || 'a caller without a token');
  return listed(all.length > callersShown + 1 ? [...all.slice(0, callersShown), `${all.length - callersShown} others`] : all);
}

/** hasSilo: true for an open range of a cluster, where a missing silo is unknown. */
export function describeOrigin(range, hasSilo, isOld) {
  const place = hasSilo ? `; ${isOld ? 'ran' : 'runs'} on ${range.silo ?? 'an unknown silo'}` : '';
  return `Posted by ${describeCallers(range.postedBy)}${place}`;
}

/** False while a range that has just started on a silo has not read the store. It then reports 0 blocks, and no stages. */
export const isCounted = ({ stored, stages }) => stored > 0 || Boolean(stages);

/** Returns the number of blocks by stage; undefined where it is unknown. */
export const stagesOf = ({ stored, stages }) => stages ?? (isCounted({ stored }) ? { stored } : {});

/** Explains the part of the bar that is not in the range; empty if the anchor is its last block. */
export function describeAnchorLink({ toAnchor }) {
  if (!toAnchor) return '';
  const blocks = `${plural(toAnchor.total, 'block')} up to its anchor at block ${count(toAnchor.last)}`;
  return `The bar includes ${blocks}, which are fetched first: ${count(toAnchor.stored)} stored.`;
}

/** Returns the largest shares, and those of banned or blocked peers. */
export const selectShares = (rows, isUnfolded) => rows.filter((row, i) => isUnfolded || i < sharesShown || row.sanction);

/** Explains a difference between the range's requests and those of the peers; empty if no failed silo can have caused one. */
export function describeLostRequests({ stages }, { mayHaveLostSilo, peers }) {
  const inFlight = peers.reduce((sum, peer) => sum + peer.inFlight, 0);

  // The reports of a range and of its peers are read at different times, so a small difference is normal.
  if (!mayHaveLostSilo || !(stages?.requested > 2 * inFlight)) return '';
  return '“Requested” includes any requests that were lost with a silo, until they time out after 30 s.';
}

/** Names a peer's silo. The range only knows the silo of its last request, which may have ended since. */
export function describeShareSilo({ silo }, silos) {
  if (!silo) return 'silo unknown';
  const hasEnded = silos?.some(one => one.name === silo && ['lost', 'stopped'].includes(one.state));
  return hasEnded ? `was on ${silo}` : silo;
}

function shareView() {
  const name = make('code');
  const label = chip();
  const silo = make('span.quiet');
  const fill = make('div.fill');
  const part = make('b.num');
  const amount = make('span.num.quiet');
  return {
    root: make('li', {}, make('span.who', {}, name, label), silo, make('div.share', {}, fill), part, amount),
    update({ share, total, sanction, place }) {
      const percent = share.blocks / total * 100;
      attribute(this.root, 'data-share', share.peerId);
      attribute(name, 'title', share.peerId);
      text(name, peerName(share.peerId));
      label.hidden = !sanction;
      label.show('bad', sanction ?? '');
      text(silo, place);
      fill.style.inlineSize = `${percent}%`;
      text(part, percent < 1 ? '< 1 %' : `${percent.toFixed(0)} %`);
      text(amount, `${plural(share.blocks, 'block')}, ${bytes(share.bytes)}`);
    },
  };
}

/** bar is the range's progress bar, whose first part is the stored blocks. The parts of the next stages are added to it. */
export function rangeWork(bar) {
  const parts = ['quarantined', 'requested'].map(stage => make('div.stage', { 'data-stage': stage }));
  const labels = stageNames.map(stage => make('li', { 'data-stage': stage }));
  const legend = make('ul.stages', {}, ...labels);
  const origin = make('p.origin.quiet');
  const list = make('ul.shares', { 'aria-label': 'Blocks received from each peer' });
  const others = make('p.hint');
  const lost = make('p.hint');
  const shares = new Keyed(list, shareView);
  const link = make('p.link-up.quiet');
  const summary = make('div.work.summary', {}, legend, origin, link);
  const peers = make('div.work', {}, list, others, lost);
  bar.append(...parts);

  function showStages(range) {
    const stages = stagesOf(range);
    legend.hidden = isEnded(range);
    stageNames.forEach((stage, i) => {
      text(labels[i], stages[stage] === undefined ? `${stage}: unknown` : `${count(stages[stage])} ${stage}`);
    });
    for (const part of parts) {
      const blocks = stages[part.dataset.stage];
      part.hidden = !blocks;
      part.style.inlineSize = `${(blocks ?? 0) / upToAnchor(range).total * 100}%`;
    }
  }

  return {
    summary,
    peers,
    update(range, model, { isOld, isUnfolded, isFirst }) {
      summary.hidden = peers.hidden = range.state === 'unknown';
      if (summary.hidden) return;
      const hasSilo = !isEnded(range) && (Boolean(range.silo) || model.isCluster);
      text(origin, describeOrigin(range, hasSilo, isOld));
      showStages(range);
      text(link, describeAnchorLink(range));
      link.hidden = !range.toAnchor;

      // Of the ended ranges, only one at the top of the list shows its peers while it is folded.
      const isListed = isUnfolded || !isEnded(range) || isFirst;
      const total = Math.max(1, range.shares.reduce((sum, share) => sum + share.blocks, 0));
      const excluded = new Map(model.peers.filter(peer => peerStatus(peer) === 'out').map(peer => [peer.peerId, peer.state]));
      const placeOf = share => (hasSilo ? describeShareSilo(share, model.verdict?.silos) : '');
      const rowOf = share => ({ share, total, place: placeOf(share), sanction: excluded.get(share.peerId) });
      const all = isListed ? range.shares.map(rowOf) : [];
      const shown = selectShares(all, isUnfolded);
      shares.show(shown, row => row.share.peerId);
      list.hidden = shown.length === 0;
      const isPartial = all.length > 0 && total < range.stored;
      if (shown.length < all.length) text(others, `and ${plural(all.length - shown.length, 'more peer')}`);
      else text(others, isPartial ? 'The shares omit blocks that were stored before the range last started, or by others.' : '');
      text(lost, isOld ? '' : describeLostRequests(range, model));
    },
  };
}
