// Computes which blocks of a chain are stored, being fetched and missing, to scale.

import { isEnded, isStalled } from './labels.js';

const piecesMax = 48;
const shareMin = 1 / 250;         // a piece below this would be hard to see

/** Returns the status of a range's missing blocks. Where ranges overlap, the last status in `order` wins. */
function kindOf(range) {
  if (range.state === 'paused') return 'paused';
  return isStalled(range) ? 'stalled' : 'running';
}

const order = ['missing', 'paused', 'stalled', 'running'];

/** Returns a range extended by the heights up to its anchor, which it fetches and stores first. */
export function upToAnchor({ toAnchor, ...range }) {
  if (!toAnchor) return range;
  return { ...range, last: toAnchor.last, stored: range.stored + toAnchor.stored, total: range.total + toAnchor.total };
}

/** Returns a chain's automatic ranges, in the form of listed ones. At the tip, each new block may be one, which is no gap. */
export function automaticRanges({ chainId, state, stored, fetching }) {
  return (fetching?.ranges ?? [])
    .filter(range => state !== 'live' || range.kind !== 'headGap' || range.last < stored?.number)
    .map(({ first, last, stalled }) => ({ chainId, first, last, state: 'running', stall: stalled ? {} : null }));
}

/** Returns the heights that the strip shows, or null. Above the stored blocks, only known gaps are included. */
function extent({ chain, islands }, ranges) {
  const lows = [islands[0]?.first, ...ranges.map(r => r.first)].filter(n => n !== undefined);
  const highs = [islands.at(-1)?.last, ...ranges.map(r => r.last)].filter(n => n !== undefined);
  if (lows.length === 0) return null;
  if (chain.state === 'behind' && chain.unsafe) highs.push(chain.unsafe.number);
  return { first: Math.min(...lows), last: Math.max(...highs) };
}

/** Returns runs that also cover the highest missing heights of a range, until as many are stored as the range reports. */
function catchUp(islands, { first, last, stored }) {
  const own = islands.filter(run => run.first <= last && run.last >= first);
  let lead = stored - own.reduce((sum, run) => sum + Math.min(run.last, last) - Math.max(run.first, first) + 1, 0);
  const added = [];
  let top = last;
  for (const run of [...own.toReversed(), { first, last: first - 1 }]) {
    const size = Math.min(lead, top - run.last);
    if (size > 0) {
      added.push({ first: top - size + 1, last: top });
      lead -= size;
    }

    top = run.first - 1;
  }

  return [...islands, ...added].sort((a, b) => a.first - b.first);
}

/**
 * A range's events are newer than its chain's details. Returns the details with the blocks that open ranges have stored since.
 * Their number is exact, and their heights are estimated: a range stores from its highest block downward.
 */
export function withProgress(detail, ranges) {
  if (detail.isPlaceholder || detail.islandCount !== detail.islands.length) return detail;
  const islands = ranges.filter(range => range.visibleToAll).reduce(catchUp, detail.islands);
  const sizeOf = runs => runs.reduce((sum, run) => sum + length(run), 0);
  const blocks = detail.chain.blocks + sizeOf(islands) - sizeOf(detail.islands);
  return { ...detail, islands, islandCount: islands.length, chain: { ...detail.chain, blocks } };
}

/** Returns contiguous segments in ascending order: stored, missing, or in a running, stalled or paused range. */
export function stretches(detail, allRanges) {
  const ranges = allRanges.filter(r => r.chainId === detail.chain.chainId && !isEnded(r));
  const whole = extent(detail, ranges);
  if (!whole) return [];
  const all = [];
  const add = (first, last, kind) => {
    const top = all.at(-1);
    if (top?.kind === kind) top.last = last;
    else all.push({ first, last, kind });
  };
  const lack = (first, last) => {
    const wanting = ranges.filter(r => r.first <= last && r.last >= first);
    const cuts = new Set([first, last + 1, ...wanting.flatMap(r => [r.first, r.last + 1]).filter(n => n > first && n <= last)]);
    const edges = [...cuts].sort((a, b) => a - b);
    for (let i = 0; i + 1 < edges.length; i++) {
      const kinds = wanting.filter(r => r.first <= edges[i] && r.last >= edges[i]).map(kindOf);
      add(edges[i], edges[i + 1] - 1, order.findLast(kind => kinds.includes(kind)) ?? 'missing');
    }
  };

  let next = whole.first;
  for (const { first, last } of detail.islands) {
    if (first > next) lack(next, first - 1);
    add(first, last, 'stored');
    next = last + 1;
  }

  if (next <= whole.last) lack(next, whole.last);
  return all;
}

const length = ({ first, last }) => last - first + 1;

/** Counts the missing blocks, in total and by kind. */
export function countMissing(all) {
  const sum = { blocks: 0, total: 0, running: 0, stalled: 0, paused: 0, missing: 0 };
  for (const one of all) {
    sum.total += length(one);
    if (one.kind === 'stored') continue;
    sum.blocks += length(one);
    sum[one.kind] += length(one);
  }

  return sum;
}

/**
 * Pieces to draw side by side. Each has its true share of the width; one too short to be seen is marked as a break, and
 * neighbours that are too short become one.
 */
export function pieces(all) {
  const total = all.reduce((sum, one) => sum + length(one), 0);
  for (let least = shareMin; ; least *= 2) {
    const drawn = [];
    for (const one of all) {
      const piece = {
        ...one,
        share: length(one) / total,
        gaps: one.kind === 'stored' ? 0 : 1,
        lacking: one.kind === 'stored' ? 0 : length(one),
      };
      const top = drawn.at(-1);
      const isSmall = piece.share < least;
      if (!isSmall || !top?.isSmall) {
        drawn.push({ ...piece, isSmall });
        continue;
      }

      top.last = piece.last;
      top.share += piece.share;
      top.gaps += piece.gaps;
      top.lacking += piece.lacking;
      top.kind = top.kind === 'stored' ? piece.kind : top.kind;
    }

    if (drawn.length > piecesMax) continue;
    return drawn.map(({ isSmall, ...piece }) => ({
      ...piece,
      isBreak: isSmall && piece.share < shareMin,
      isMixed: piece.lacking > 0 && piece.lacking < length(piece),
    }));
  }
}

/**
 * Heights that are neither stored nor wanted by an open range, the highest first. One right below a stored block can be fetched:
 * that block's parent hash is its anchor.
 */
export function gapsOf({ islands, islandCount, genesis }, ranges) {
  const gaps = [];
  const stored = new Set(islands);
  const bottom = genesis.number + 1;
  const isWhole = islandCount === islands.length;
  let next = isWhole ? bottom : islands[0].first;   // with very many runs, the service reports only the highest
  for (const span of [...islands, ...ranges].sort((a, b) => a.first - b.first)) {
    if (span.first > next) {
      gaps.unshift({ first: next, last: span.first - 1, isLowest: next === bottom, isBelowStored: stored.has(span) });
    }
    next = Math.max(next, span.last + 1);
  }

  return gaps;
}
