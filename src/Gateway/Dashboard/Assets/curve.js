// Computes the SVG paths, scales and captions of the history charts.

import { rate } from './format.js';

const holdMax = 10;               // seconds
const lagMin = 3;                 // seconds, at the bottom of a chart
const lagMax = 300;               // seconds, at its top

/** One logarithmic scale, so that all lag charts are comparable. The health check's limit of 30 s is at half the height. */
export const lagHeight = seconds => Math.min(1, Math.log(Math.max(seconds, lagMin) / lagMin) / Math.log(lagMax / lagMin));

/** Returns the position of a time between two others, from 0 to 1. */
export const place = (from, to) => moment => Math.min(1, Math.max(0, (moment - from) / (to - from)));

/** Returns the number of steps that had passed when a history was loaded. The last step counts only in part. */
export function stepsOf({ start, stepSeconds, lag, loadedAt }) {
  const steps = Math.max(1, lag.length);
  const passed = (loadedAt - Date.parse(start)) / 1000 / stepSeconds;
  return passed > steps - 1 && passed < steps ? passed : steps;
}

/** The period that a history covers. */
export const periodOf = history => {
  const from = Date.parse(history.start);
  return { from, to: from + stepsOf(history) * history.stepSeconds * 1000 };
};

/** Returns the age of the oldest recorded value, in hours. */
export function hoursKnown({ lag, blocksPerSecond, nodes, stepSeconds }) {
  const first = [lag, blocksPerSecond, ...nodes.map(n => n.lag)]
    .map(values => values.findIndex(v => v !== null))
    .filter(i => i >= 0);
  return first.length > 0 ? (lag.length - Math.min(...first)) * stepSeconds / 3_600 : 0;
}

/**
 * Returns the SVG paths of a step line, broken where values are missing, and of the area below it, for a chart of
 * the given size. The y axis points down. steps: the number of values that fill the width.
 */
export function curve(values, heightOf, width, height, steps = values.length) {
  const x = i => (Math.min(1, i / steps) * width).toFixed(1);
  const y = value => (height - heightOf(value) * height).toFixed(1);
  let line = '';
  let area = '';
  for (let i = 0; i < values.length;) {
    if (values[i] === null) {
      i++;
      continue;
    }

    const begin = i;
    let part = '';
    for (; i < values.length && values[i] !== null; i++) part += `${part ? 'V' : ''}${y(values[i])}H${x(i + 1)}`;
    line += `M${x(begin)},${part}`;
    area += `M${x(begin)},${height}V${part}V${height}Z`;
  }

  return { line, area };
}

/** Returns the rates of the steps that are over. The recorded mean of the last one is out of date immediately. */
export const finishedRates = rates => (rates.length === 0 ? rates : rates.with(-1, null));

/** Returns the top of a rate chart's axis. It doubles for a high current rate, so that it does not follow every change. */
export function rateAxisTop(rates, current) {
  const { last, most } = summary(rates) ?? { last: 0, most: 0 };
  const top = Math.max(most * 1.1, last * 2) || 1;   // puts a typical rate at half height
  return current > top ? top * 2 ** Math.ceil(Math.log2(current / top)) : top;
}

/** Returns the start time and value of the step at a position in the chart. */
export function stepAt(history, values, share) {
  const i = Math.floor(share * stepsOf(history));
  return { when: new Date(Date.parse(history.start) + i * history.stepSeconds * 1000), value: values[i] ?? null };
}

/** The last value that is known, and the greatest; null if none is. */
export function summary(values) {
  const known = values.filter(v => v !== null);
  return known.length > 0 ? { last: known.at(-1), most: known.reduce((a, b) => Math.max(a, b)) } : null;
}

/** Formats the current value (the last recorded one if unknown), and the period's peak if that is much higher. */
export function formatCurrentAndPeak(present, values, words, describePeak) {
  const { last, most } = summary(values) ?? { last: null, most: 0 };
  const now = present ?? last;
  if (now === null) return 'not known yet';
  return `${words(now)} ${present === null ? 'recently' : 'now'}${most > now * 2 + 1 ? `, ${describePeak(words(most))}` : ''}`;
}

/** Returns the caption of the rate chart, from the steps that the chart draws. */
export const describeRate = (present, history) =>
  formatCurrentAndPeak(present, finishedRates(history?.blocksPerSecond ?? []), rate, peak => `highest average ${peak}`);

/**
 * A small lag fluctuates with every block. Returns a function that holds the peak of the last few seconds. The first
 * value may come from a stale response, so it is not held.
 */
export function steadyLag() {
  let value = null;
  let until = 0;
  return (next, now) => {
    const holds = next !== null && value !== null && next < value && value <= holdMax && now <= until;
    if (!holds) {
      until = value === null ? now : now + holdMax * 1000;
      value = next;
    }

    return value;
  };
}
