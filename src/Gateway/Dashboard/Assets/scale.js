// What of a chain is stored, being fetched and missing, in true proportion.

import { isEnded, isStalled } from './labels.js';

const piecesMax = 48;
const shareMin = 1 / 250;         // a piece below this would be hard to see

/** How an open range treats what it has not got yet. The most telling one counts where several want the same. */
const kindOf = range => range.state === 'paused' ? 'paused' : isStalled(range) ? 'stalled' : 'running';
const order = ['missing', 'paused', 'stalled', 'running'];

/** The heights that a picture shows, or null. Above the stored ones only what is known to be missing counts. */
function extent({ chain, islands }, ranges) {
  const lows = [islands[0]?.first, ...ranges.map(r => r.first)].filter(n => n !== undefined);
  const highs = [islands.at(-1)?.last, ...ranges.map(r => r.last)].filter(n => n !== undefined);
  if (lows.length === 0) return null;
  if (chain.state === 'behind' && chain.unsafe) highs.push(chain.unsafe.number);
  return { first: Math.min(...lows), last: Math.max(...highs) };
}

/** Stretches without a break, ascending: stored, missing, or wanted by a range that is running, stalled or paused. */
export function stretches(detail, allRanges) {
  const ranges = allRanges.filter(r => r.chainId === detail.chain.chainId && !isEnded(r)), whole = extent(detail, ranges);
  if (!whole) return [];
  const all = [], add = (first, last, kind) => {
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

/** What is not there, all kinds together, and by kind. */
export function lacks(all) {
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
      const top = drawn.at(-1), isSmall = piece.share < least;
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
 * that block names the hash it needs.
 */
export function gapsOf({ islands, islandCount, genesis }, ranges) {
  const gaps = [], stored = new Set(islands), bottom = genesis.number + 1, isWhole = islandCount === islands.length;
  let next = isWhole ? bottom : islands[0].first;   // of very many runs only the highest are told
  for (const span of [...islands, ...ranges].sort((a, b) => a.first - b.first)) {
    if (span.first > next)
      gaps.unshift({ first: next, last: span.first - 1, isLowest: next === bottom, isBelowStored: stored.has(span) });
    next = Math.max(next, span.last + 1);
  }

  return gaps;
}
