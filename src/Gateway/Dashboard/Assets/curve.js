// Lines of the last hours, as paths of an svg with the view box 0 0 1 1 turned upside down by whoever draws.

const holdMax = 10;               // seconds
const calm = 3, worst = 86_400;   // seconds of lag at the foot and at the top of a picture

/** The same for all lags, so that two pictures can be compared: 12 s are an eighth of the height, 10 min a half. */
export const lagHeight = seconds => Math.min(1, Math.log(Math.max(seconds, calm) / calm) / Math.log(worst / calm));

/** Where a moment lies between two others, from 0 to 1. */
export const place = (from, to) => moment => Math.min(1, Math.max(0, (moment - from) / (to - from)));

/** The period that a history covers. */
export const periodOf = ({ start, stepSeconds, lag }) => {
  const from = Date.parse(start);
  return { from, to: from + Math.max(1, lag.length) * stepSeconds * 1000 };
};

/** How many hours before now the first thing is known. */
export function hoursKnown({ lag, blocksPerSecond, nodes, stepSeconds }) {
  const first = [lag, blocksPerSecond, ...nodes.map(n => n.lag)]
    .map(values => values.findIndex(v => v !== null))
    .filter(i => i >= 0);
  return first.length > 0 ? (lag.length - Math.min(...first)) * stepSeconds / 3_600 : 0;
}

/**
 * A line that keeps its height for each step, and breaks where nothing is known; and the area below it. Both for a picture of
 * that size, with y from the top down.
 */
export function curve(values, heightOf, width, height) {
  const x = i => (i / values.length * width).toFixed(1), y = value => (height - heightOf(value) * height).toFixed(1);
  let line = '', area = '';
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

/** The step at a place of the picture: when it began, and its value. */
export function stepAt({ start, stepSeconds }, values, share) {
  const i = Math.floor(share * values.length);
  return { when: new Date(Date.parse(start) + i * stepSeconds * 1000), value: values[i] ?? null };
}

/** The last value that is known, and the greatest; null if none is. */
export function summary(values) {
  const known = values.filter(v => v !== null);
  return known.length > 0 ? { last: known.at(-1), most: known.reduce((a, b) => Math.max(a, b)) } : null;
}

/**
 * A small lag goes up and down with every block. Gives a function that keeps the greatest one of the last seconds. The first one
 * may be that of an old answer, and is not kept.
 */
export function steadyLag() {
  let value = null, until = 0;
  return (next, now) => {
    const holds = next !== null && value !== null && next < value && value <= holdMax && now <= until;
    if (!holds) [value, until] = [next, value === null ? now : now + holdMax * 1000];
    return value;
  };
}
