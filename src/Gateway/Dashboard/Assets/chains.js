// One panel per chain: its tip, sync rate and stored blocks.

import { describeRate, formatCurrentAndPeak, periodOf } from './curve.js';
import { Keyed, attribute, make, text } from './dom.js';
import { about, bytes, count, hour, plural, short } from './format.js';
import { lagChart, rateChart } from './charts.js';
import { actionButton, ageLabel, chip, factList, unfold } from './row.js';
import { automaticRanges, gapsOf, countMissing, pieces, stretches, upToAnchor, withProgress } from './scale.js';
import { chainState, describeHeads, describePeers } from './labels.js';

const gapsListed = 20;
const anchorsListed = 10;
const onlyMissing = /^(\S+ )?blocks? (is|are) missing up to block [0-9]+\.$/i;   // from FollowStatus.cs; the strip shows it
const kinds = { stored: 'stored', missing: 'missing', running: 'being fetched', stalled: 'stalled', paused: 'paused' };

const gapLabels = {
  running: 'being fetched',
  stalled: 'in a stalled range',
  paused: 'in a paused range',
  missing: 'not in any range',
};

/** Returns the tone and a one-sentence summary of the block strip. */
function describeCoverage(lack, chain, isCurrent) {
  if (lack.total === 0) return [null, isCurrent ? 'Nothing is stored yet.' : 'Nothing was stored.'];

  // An open range contributes to the count, which then does not have the chain's age. The range shows its own count.
  if (!isCurrent && lack.missing < lack.blocks) return [null, 'The solid part of the bar shows the last known stored blocks.'];
  if (!isCurrent) return [null, `${count(lack.total - lack.blocks)} of ${plural(lack.total, 'block')} were stored.`];
  if (lack.blocks === 0 && chain.state === 'behind' && chain.missing > 0) {
    // The strip shows heights, and a height can hold a block of another branch.
    return ['warn', `${plural(lack.total, 'block')} stored, but the tip needs ${count(chain.missing)} more.`];
  }

  if (lack.blocks === 0) return [null, `${plural(lack.total, 'block')} without a gap.`];
  const parts = Object.keys(gapLabels).filter(kind => lack[kind] > 0);
  const [only] = parts;
  let how = '';
  if (parts.length > 1) how = `: ${parts.map(kind => `${count(lack[kind])} ${gapLabels[kind]}`).join(', ')}`;
  else if (only !== 'missing') how = `, ${gapLabels[only]}`;

  // A range has its own, lower count of missing blocks, which omits the requested and quarantined ones.
  const what = how ? 'not stored yet' : 'missing';
  return [
    lack.stalled > 0 ? 'warn' : null,
    `${count(lack.blocks)} of ${plural(lack.total, 'block')} ${lack.blocks === 1 ? 'is' : 'are'} ${what}${how}.`,
  ];
}

const atMost = peak => `${peak} at most`;

/** Lists the highest anchors, so that the result of "Trust a block" is visible. total: the number of all anchors. */
function describeAnchors(anchors, total) {
  const shown = anchors.slice(0, anchorsListed).map(({ number, hash }) => `${count(number)} (${short(hash, 10, 6)})`);
  return shown.join(', ') + (shown.length > 0 && total > shown.length ? ` and ${count(total - shown.length)} more` : '');
}

function describeSigner({ address, from }) {
  if (!from) return address;
  return from === 'L1' ? `${address} from L1` : `${address} from the ${from}`;
}

/** Shows the safe and finalized heads, to scale, below the latest block. */
function headsView() {
  const names = [['finalized', 'Finalized'], ['safe', 'Safe'], ['unsafe', 'Newest']];
  const marks = names.map(([key]) => make(`i.${key}`));
  const line = make('div.ruler', { 'aria-hidden': 'true' }, ...marks);
  const values = names.map(() => make('span'));
  const list = make('dl.heads', {}, ...names.slice(0, 2).map(([key, name], i) =>
    make(`div.${key}`, {}, make('dt', {}, name), make('dd', {}, values[i]))));
  const hint = make('p.hint');
  return {
    root: make('div', {}, line, list, hint),
    update({ chain, sources }) {
      const heads = names.map(([key]) => chain[key]);
      const top = chain.unsafe?.number ?? chain.stored?.number ?? 0;
      const foot = Math.min(top, ...heads.filter(Boolean).map(h => h.number));
      line.hidden = list.hidden = !heads[0] && !heads[1];
      heads.forEach((head, i) => {
        marks[i].hidden = !head;
        if (head) marks[i].style.insetInlineStart = `${top > foot ? (head.number - foot) / (top - foot) * 100 : 100}%`;
        text(values[i], head ? count(head.number) : 'not known');
        attribute(
          values[i],
          'title',
          head && `${plural(Math.max(0, top - head.number), 'block')} below the newest one. ${head.hash}`,
        );
      });
      text(hint, chain.state === null ? '' : describeHeads(chain, sources));   // without a state, the sources are unknown too
      attribute(hint, 'data-tone', sources.some(source => source.problem) ? 'warn' : null);
    },
  };
}

function gapView(fetch) {
  let gap = null;
  const heights = make('span');
  const size = make('span.quiet');
  const button = actionButton('sync');
  button.addEventListener('click', () => fetch(gap));
  return {
    root: make('li', {}, heights, size, button),
    update(next) {
      gap = next;
      const place = gap.first === gap.last ? count(gap.first) : `${count(gap.first)} – ${count(gap.last)}`;
      text(heights, place);
      text(size, `${plural(gap.last - gap.first + 1, 'block')}${gap.isLowest ? ' below the first stored one' : ''}`);
      text(button, gap.isLowest ? 'Fetch …' : 'Fetch');
      attribute(button, 'aria-label', `Fetch blocks ${place}`);
      button.hidden = !gap.isBelowStored;
    },
  };
}

/** act(verb, chain, gap) carries out fetch, prune and anchor. */
export function chainView(act, model) {
  let detail = null;
  let fetched = [];               // the chain's open ranges, including automatic ones
  let drawn = null;
  const word = chip();
  const asOf = ageLabel();
  const name = make('h3');
  const tip = make('b.tip');
  const age = make('span.quiet');
  const note = make('p.why');
  const heads = headsView();
  const speed = rateChart();
  const lag = lagChart();
  const begin = make('span');
  const step = make('span');
  const end = make('span');
  const speedNow = make('span.quiet');
  const lagNow = make('span.quiet');
  const strip = make('div.strip', { role: 'img' });
  const low = make('span');
  const high = make('span');
  const legend = make('p.legend');
  const whole = make('p.whole');
  const gaps = make('ol.gaps');
  const gapViews = new Keyed(gaps, () => gapView(gap => act('fetch', detail.chain, gap)));
  const moreGaps = make('p.more-gaps.quiet');
  const facts = factList();
  const prune = actionButton('admin', 'Delete old blocks');
  const anchor = actionButton('admin', 'Trust a block');
  const box = make('div.fold', {}, gaps, moreGaps, facts, make('p.buttons', {}, anchor, prune));
  const more = unfold(box, () => showGaps(), 'Gaps and store');
  prune.addEventListener('click', () => act('prune', detail.chain));
  anchor.addEventListener('click', () => act('anchor', detail.chain));

  function showGaps() {
    if (box.hidden) return;
    const all = detail.islands.length > 0 ? gapsOf(detail, fetched) : [];

    // Each run that the service has omitted has a gap above it.
    const omitted = Math.max(0, all.length - gapsListed) + detail.islandCount - detail.islands.length;
    gapViews.show(all.slice(0, gapsListed), gap => gap.first);
    text(moreGaps, omitted > 0 ? `and ${plural(omitted, 'more gap')} below` : '');
  }

  /** isCurrent: false if the chain or one of its ranges is not current. */
  function showStrip(isCurrent) {
    const all = stretches(detail, fetched);
    const state = JSON.stringify([all, detail.chain.state, detail.chain.missing, isCurrent]);
    if (state === drawn) return;
    drawn = state;
    const parts = pieces(all);
    const lack = countMissing(all);
    const [tone, sentence] = describeCoverage(lack, detail.chain, isCurrent);
    strip.replaceChildren(...parts.map(part => {
      const what =
        part.isMixed || (part.isBreak && part.lacking > 0)
          ? `${plural(part.lacking, 'block')} missing in ${plural(part.gaps, 'gap')}`
          : kinds[part.kind];
      const piece = make(`i.${part.kind}`, { title: `${count(part.first)} – ${count(part.last)}: ${what}` });
      piece.classList.toggle('break', part.isBreak);
      piece.classList.toggle('mixed', part.isMixed);
      if (!part.isBreak) piece.style.flexGrow = part.share * 1000;
      return piece;
    }));
    strip.hidden = parts.length === 0;
    attribute(strip, 'aria-label', sentence);
    text(low, parts.length > 0 ? count(parts[0].first) : '');
    text(high, parts.length > 0 ? count(parts.at(-1).last) : '');
    text(whole, sentence);
    attribute(whole, 'data-tone', tone);
    const used = Object.keys(kinds).filter(kind => all.some(one => one.kind === kind));
    legend.hidden = used.length < 2 || !isCurrent;
    legend.replaceChildren(...used.map(kind => make('span', {}, make(`i.${kind}`), kinds[kind])));
  }

  /** The charts end now only while they are reloaded. Otherwise their axis shows the times. */
  function showPeriod(history, hours, isCurrent) {
    const period = history && periodOf(history);
    const at = time => (period ? hour(new Date(period[time])) : '');
    if (isCurrent) text(begin, hours === 1 ? 'an hour ago' : `${hours} hours ago`);
    else text(begin, at('from'));
    text(step, history ? `in steps of ${about(history.stepSeconds)}` : '');
    text(end, isCurrent ? 'now' : at('to'));
  }

  function showStore({ anchors, store, blocks, signer, usablePeers, peers, gossipOnlyPeers }) {
    const free = store?.freeBytes != null && `${bytes(store.freeBytes)} free`;
    const lasts = store?.daysLeft != null && `for about ${plural(Math.floor(store.daysLeft), 'day')}`;
    facts.show([
      ['Stored', `${plural(blocks, 'block')}${store ? `, ${bytes(store.bytes)}` : ''}`],
      ['Retention', store && (store.keep ? `the newest ${store.keep}` : 'all')],
      ['Disk space', store?.problem ?? [free, lasts].filter(Boolean).join(', ')],
      ['Pruning', store?.pruning ? `blocks below ${count(store.pruning)}` : null],
      ['Peers', describePeers(usablePeers, peers, gossipOnlyPeers)],
      ['Open streams', detail.chain.openStreams === undefined ? 'unknown' : count(detail.chain.openStreams)],
      ['Trusted blocks', describeAnchors(detail.anchors, anchors)],
      ['Signer', signer && describeSigner(signer)],
    ]);
  }

  const titled = (name, value) => make('p', {}, make('span', {}, name), value);
  const stockAsOf = ageLabel();
  const stock = make('div.stock', {}, whole, strip, make('p.axis', {}, low, stockAsOf, high), legend);
  const noRuns = make('p.quiet', {}, 'The gaps between the stored blocks are unknown.');
  const days = make('div.days', {}, titled('Blocks per second', speedNow), speed.root, titled('Lag', lagNow), lag.root,
    make('p.axis', {}, begin, step, end));
  const newest = make('p.newest', {}, tip, age);
  const parts = make('div.parts', {}, make('div', {}, heads.root, stock, noRuns), days);
  const header = make('header', {}, name, word, asOf, make('span.grow'), newest);
  const root = make('article.panel.chain', {}, header, note, parts, more, box);

  return {
    root,
    update(next) {
      const known = model();
      const ranges = known.openRanges.filter(r => r.chainId === next.chain.chainId);
      const open = ranges.filter(r => r.state !== 'unknown').map(upToAnchor);
      detail = withProgress(next, open);
      const now = known.now();
      const { chain } = detail;
      const [tone, label] = chainState(chain, known.problemOf(chain, false));
      const readAge = known.ageOf('chain', chain.chainId);
      const isOld = readAge !== null;
      asOf.show(root, readAge);
      attribute(root, 'id', `chain-${chain.chainId}`);
      attribute(root, 'data-chain', chain.name);
      text(name, chain.name);
      word.show(tone, label);
      text(tip, chain.unsafe || chain.stored ? count(known.tipOf(chain)) : 'no block yet');
      if (chain.unsafe) text(age, `${about(now / 1000 - chain.unsafe.timestamp)} old`);
      else text(age, chain.stored ? 'highest stored block' : '');
      age.hidden = !age.textContent;
      text(note, chain.problem ?? chain.note ?? '');
      note.hidden = (isOld && !chain.problem) || !note.textContent
        || onlyMissing.test(note.textContent) || known.isShown(note.textContent);
      newest.hidden = parts.hidden = more.hidden = Boolean(chain.problem);
      if (chain.problem) return;
      heads.update(detail);
      const history = known.histories.get(chain.chainId);
      const own = known.incidents.filter(i => i.chainId === chain.chainId && !i.node);
      lag.show(history, history?.lag, own, chain.name);
      showPeriod(history, known.hours, !isOld && known.ageOf('history', chain.chainId) === null);
      const rangeAges = ranges.map(r => known.ageOf('range', r.id));
      const hasOldRange = rangeAges.some(seconds => seconds !== null);
      if (history) speed.show(history, isOld || hasOldRange ? null : known.speedOf(chain) ?? null, chain.name);
      text(speedNow, isOld || hasOldRange ? 'unknown' : describeRate(known.speedOf(chain), history));
      const storedAge = chain.storedAt ? Math.max(0, now - Date.parse(chain.storedAt)) / 1000 : null;
      text(lagNow, isOld ? 'unknown' : formatCurrentAndPeak(storedAge, history?.lag ?? [], about, atMost));
      stock.hidden = Boolean(detail.isPlaceholder);
      noRuns.hidden = !detail.isPlaceholder || !isOld;
      stockAsOf.show(stock, hasOldRange && !isOld ? Math.max(...rangeAges) : null);
      fetched = [...open, ...automaticRanges(chain)];
      showStrip(!isOld && !hasOldRange);
      showGaps();
      showStore(chain);
    },
  };
}
