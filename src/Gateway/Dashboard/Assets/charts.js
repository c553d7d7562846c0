// History charts: lag and blocks per second.

import { curve, finishedRates, lagHeight, periodOf, place, rateAxisTop, stepAt, stepsOf, summary } from './curve.js';
import { attribute, make, makeSvg } from './dom.js';
import { about, hour, rate } from './format.js';
import { readout } from './hover.js';
import { isProblem, levelTone } from './labels.js';

const width = 288;
const height = 28;

/** Labels for the value axis of a lag chart, as seconds and text. */
export const lagAxisTop = [300, '5+ min'];
export const lagAxisBottom = [3, '3 s'];
const lagAxis = [lagAxisTop, [30, '30 s'], lagAxisBottom];

function canvas() {
  const area = makeSvg('path', { class: 'area' });
  const line = makeSvg('path', { class: 'line' });
  const svg = makeSvg('svg', { class: 'day', viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: 'none', role: 'img' });
  const grid = makeSvg('path', { class: 'grid' });
  const axis = make('div.value-axis', { 'aria-hidden': 'true' });
  svg.append(area, grid, line);
  return {
    root: make('div.chart', {}, axis, svg),
    svg,

    /** ticks: pairs of a value and its label. */
    drawAxis(ticks, heightOf) {
      axis.replaceChildren(...ticks.map(([value, label]) => {
        const tick = make('span', {}, label);
        tick.style.insetBlockEnd = `${heightOf(value) * 100}%`;
        return tick;
      }));
      attribute(grid, 'd', ticks.map(([value]) => `M0,${((1 - heightOf(value)) * (height - 1)).toFixed(1)}H${width}`).join(''));
    },
    drawLine(history, values, heightOf) {
      const path = curve(values, heightOf, width, height - 1, history && stepsOf(history));
      attribute(line, 'd', path.line || null);
      attribute(area, 'd', path.area || null);
    },
  };
}

/** Chart of the lag over the last day, with incidents as background bands. */
export function lagChart(ticks = lagAxis) {
  const { root, svg, drawAxis, drawLine } = canvas();
  const bands = makeSvg('g');
  svg.prepend(bands);
  drawAxis(ticks, lagHeight);
  let drawn = null;
  readout(svg, share => {
    if (!drawn?.[1]) return null;
    const { when, value } = stepAt(drawn[0], drawn[1], share);
    return value === null ? `${hour(when)}: not known` : `${hour(when)}: ${about(value)}`;
  });
  return {
    root,
    show(history, values, incidents, who) {
      const state = [history, values, incidents.map(i => i.id + (i.ended ?? '')).join()];
      if (drawn?.every((part, i) => part === state[i])) return;
      drawn = state;
      const period = history ? periodOf(history) : { from: 0, to: 1 };
      const at = place(period.from, period.to);
      bands.replaceChildren(...incidents.filter(i => isProblem(i) && !(Date.parse(i.ended) < period.from)).map(one => {
        const from = at(Date.parse(one.began)) * width;
        const to = one.ended ? at(Date.parse(one.ended)) * width : width;
        const box = { x: from.toFixed(1), y: 0, width: Math.max(2, to - from).toFixed(1), height };
        return makeSvg('rect', { class: levelTone[one.level], ...box });
      }));
      drawLine(history, values ?? [], lagHeight);
      const sum = summary(values ?? []);
      const label = sum && `Lag of ${who} over the last hours: ${about(sum.last)} now, ${about(sum.most)} at most.`;
      attribute(svg, 'aria-label', label ?? `No lag of ${who} is known yet.`);
    },
  };
}

/** Chart of blocks per second over the last day. */
export function rateChart() {
  const { root, svg, drawAxis, drawLine } = canvas();
  const marker = makeSvg('path', { class: 'line' });
  const drawAxisTo = top => drawAxis([[top, rate(top)], [top / 2, rate(top / 2)], [0, '0']], speed => speed / top);
  svg.append(marker);
  drawAxisTo(1);
  let drawn = null;
  readout(svg, share => {
    const { when, value } = drawn ? stepAt(drawn.history, drawn.rates, share) : { value: null };
    return value === null ? null : `${hour(when)}: ${rate(value)} blocks/s`;
  });
  return {
    root,

    /** current: the current rate, which is marked at the right edge; null if it is unknown. */
    show(history, current, name) {
      if (drawn?.history === history && drawn.current === current) return;
      drawn = { history, current, rates: finishedRates(history.blocksPerSecond) };
      const top = rateAxisTop(drawn.rates, current);
      drawAxisTo(top);
      drawLine(history, drawn.rates, speed => speed / top);
      attribute(marker, 'd', current === null ? null : `M${width - 2},${((1 - current / top) * (height - 1)).toFixed(1)}h4`);
      attribute(svg, 'aria-label', `Blocks of ${name} stored per second over the last hours.`);
    },
  };
}
