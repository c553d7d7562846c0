// Chart proportions.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  curve, describeRate, finishedRates, hoursKnown, lagHeight, periodOf, place, rateAxisTop, steadyLag, stepsOf, summary,
} from '../../../src/Gateway/Dashboard/Assets/curve.js';
import { Model } from '../../../src/Gateway/Dashboard/Assets/model.js';
import {
  automaticRanges, gapsOf, countMissing, pieces, stretches, withProgress,
} from '../../../src/Gateway/Dashboard/Assets/scale.js';
import { chain, range } from '../Scenes/answers.mjs';

const now = Date.parse('2026-12-01T09:00:00Z');
const cover = (islands, ranges = [], given = {}) => stretches(chain(now, { islands, ...given }), ranges.map(r => range(now, r)));

test('A gap of 2,000 of 3,038 blocks takes 66 % of the width', () => {
  const drawn = pieces(cover([[1, 519], [2_520, 3_038]]));
  assert.deepEqual(drawn.map(p => [p.kind, Math.round(p.share * 100), p.isBreak]), [['stored', 17, false], ['missing', 66,
    false], ['stored', 17, false]]);
});

test('A chain counts the blocks that its ranges have stored since it was loaded, each once', () => {
  const detail = chain(now, { islands: [[81, 85], [91, 120]] });
  const ahead = { first: 1, last: 100, stored: 30, visibleToAll: true };
  const caughtUp = withProgress(detail, [ahead, { ...ahead, first: 51 }]);
  assert.deepEqual(stretches(caughtUp, []), [{ first: 71, last: 120, kind: 'stored' }]);
  assert.equal(caughtUp.chain.blocks, 50);
  assert.deepEqual(withProgress(detail, [{ ...ahead, stored: 3 }, { ...ahead, visibleToAll: false }]), detail);
});

test('The rate chart omits the step that is not over, and has room for the current rate', () => {
  assert.deepEqual(finishedRates([2, 0]), [2, null]);
  assert.deepEqual([0.5, 10.5, 12].map(current => rateAxisTop([null, 0], current)), [1, 16, 16]);
});

test('A gap too short to be seen is a break, and many of them become one', () => {
  const [, gap] = pieces(cover([[1, 1_000_000], [1_000_002, 2_000_000]]));
  assert.deepEqual([gap.isBreak, gap.lacking, gap.first], [true, 1, 1_000_001]);
  const drawn = pieces(cover([[1, 1_000_000], [1_000_002, 1_000_005], [1_000_008, 2_000_000]]));
  assert.deepEqual(drawn.map(p => p.isBreak), [false, true, false]);
  assert.deepEqual([drawn[1].lacking, drawn[1].gaps], [3, 2]);
});

test('A thousand runs are drawn as a few pieces that lose nothing', () => {
  const all = cover(Array.from({ length: 1_000 }, (_, i) => [i * 100, i * 100 + 50 + i % 40])), drawn = pieces(all);
  assert.ok(drawn.length <= 48, String(drawn.length));
  assert.equal(drawn.reduce((sum, p) => sum + p.lacking, 0), countMissing(all).blocks);
  assert.ok(Math.abs(drawn.reduce((sum, p) => sum + p.share, 0) - 1) < 1e-9);
});

test('Missing blocks of a range are labeled by its status', () => {
  const stall = { code: 'x', text: 'No.' };
  const all = cover([[1_000, 1_099]], [{ first: 100, last: 999 }, { first: 500, last: 599, state: 'paused' }, { first: 1_100,
    last: 1_199, stall }, { first: 1, last: 5, state: 'complete' }]);
  assert.deepEqual(all, [{ first: 100, last: 999, kind: 'running' }, { first: 1_000, last: 1_099, kind: 'stored' },
    { first: 1_100, last: 1_199, kind: 'stalled' }]);
  assert.deepEqual(countMissing(all), { blocks: 1_000, total: 1_100, running: 900, stalled: 100, paused: 0, missing: 0 });
});

test('598 of 20,000 blocks are not “nothing is missing”, and the block of this moment is no gap', () => {
  const wanted = cover([[19_403, 20_000]], [{ first: 1, last: 20_000 }]);
  assert.equal(countMissing(wanted).blocks, 19_402);
  assert.equal(countMissing(cover([[1, 100]], [], { newest: 101 })).blocks, 0);
  assert.equal(countMissing(cover([[1, 100]], [], { newest: 150, state: 'behind' })).blocks, 50);
  assert.deepEqual(cover([]), []);
});

test('A gap can be fetched where the block above it is stored', () => {
  const detail = chain(now, { islands: [[50, 60], [80, 90]] });
  assert.deepEqual(gapsOf(detail, []), [
    { first: 61, last: 79, isLowest: false, isBelowStored: true }, { first: 1, last: 49, isLowest: true, isBelowStored: true },
  ]);
  assert.deepEqual(gapsOf(detail, [range(now, { first: 61, last: 79 })]).length, 1);
  assert.deepEqual(gapsOf({ ...detail, islandCount: 5 }, []).map(g => g.first), [61]);
});

test('A line breaks where nothing is known', () => {
  const { line, area } = curve([null, 0, 1, null, 1], v => v, 100, 10);
  assert.equal(line, 'M20.0,10.0H40.0V0.0H60.0M80.0,0.0H100.0');
  assert.equal(area, 'M20.0,10V10.0H40.0V0.0H60.0V10ZM80.0,10V0.0H100.0V10Z');
  assert.deepEqual(curve([null, null], v => v, 100, 10), { line: '', area: '' });
  assert.deepEqual(summary([null, 5, 2, null]), { last: 2, most: 5 });
  assert.equal(summary([null]), null);
});

test('A chart ends when its history was loaded, also within a step', () => {
  const history = { start: new Date(now).toISOString(), stepSeconds: 300, lag: [1, 1], loadedAt: now + 375_000 };
  assert.deepEqual(periodOf(history), { from: now, to: history.loadedAt });
  assert.equal(curve([0, 1], v => v, 100, 10, stepsOf(history)).line, 'M0.0,10.0H80.0V0.0H100.0');
});

test('All lags share one scale, from a normal lag at the bottom to five minutes at the top', () => {
  assert.equal(lagHeight(2), 0);
  assert.equal(lagHeight(200_000), 1);
  assert.equal(lagHeight(300), 1);
  assert.ok(lagHeight(30) > 0.4 && lagHeight(30) < 0.6);
  assert.ok(lagHeight(10) > 0.25);
  assert.equal(place(10, 20)(15), 0.5);
  assert.equal(place(10, 20)(50), 1);
});

test('The first hours of a service are charted at their actual length', () => {
  const history = { stepSeconds: 300, lag: [null, null, 1, 2], blocksPerSecond: [null, null, null, 1], nodes: [{ name: 'n',
    lag: [null, 1, 1, 1] }] };
  assert.equal(hoursKnown(history), 0.25);
  assert.equal(hoursKnown({ ...history, lag: [null], blocksPerSecond: [null], nodes: [] }), 0);
});

test('A small lag does not flicker, and a large one disappears as soon as the node catches up', () => {
  const steady = steadyLag();
  assert.deepEqual([steady(8, 0), steady(1, 500)], [8, 1]);   // the first is not kept
  assert.deepEqual([steady(2, 600), steady(1, 1_000), steady(3, 2_000), steady(0, 11_000), steady(0, 12_001)], [2, 2, 3, 3, 0]);
  assert.deepEqual([steady(400, 13_000), steady(399, 14_000), steady(1, 15_000), steady(null, 15_500)], [400, 399, 1, null]);
});

test('The highest average omits the unfinished step, as the chart does', () => {
  assert.equal(describeRate(1, { blocksPerSecond: [null, 50] }), '1.0 now');
  assert.equal(describeRate(1, { blocksPerSecond: [8, 50] }), '1.0 now, highest average 8.0');
});

test('the chunks of streams are in the bar and the rate, and are no gaps', () => {
  const ranges = [
    { kind: 'chunk', first: 1, last: 256, stalled: true },
    { kind: 'chunk', first: 257, last: 512, stalled: false },
    { kind: 'headGap', first: 1001, last: 1001, stalled: false },
  ];
  const islands = [{ first: 900, last: 1000 }];
  const summary = { chainId: 10, state: 'live', stored: { number: 1000 }, fetching: { blocksPerSecond: 100, ranges } };
  const detail = { chain: summary, islands, islandCount: 1, genesis: { number: 0 } };
  const open = automaticRanges(summary);

  assert.deepEqual(
    stretches(detail, open).map(({ first, last, kind }) => `${first}-${last} ${kind}`),
    ['1-256 stalled', '257-512 running', '513-899 missing', '900-1000 stored'],
  );
  assert.deepEqual(gapsOf(detail, open).map(({ first, last }) => [first, last]), [[513, 899]]);
  assert.equal(automaticRanges({ ...summary, state: 'behind' }).length, 3);
  assert.equal(new Model().speedOf({ ...summary, state: 'off' }), 100);
});
