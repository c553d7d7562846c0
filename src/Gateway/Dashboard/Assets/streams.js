// The table of the open streams and downloads of all gateways.

import { Keyed, attribute, byId, make, text } from './dom.js';
import { bytes, count, plural, rate, short } from './format.js';
import { actionButton, ageLabel, plainRow, shorten } from './row.js';

const streamsShown = 8;
const loadAgeMax = 10;            // seconds; the list is loaded every 3

export const ownerOf = stream => stream.owner || 'no token';

/** Returns null if the list is current; otherwise its age in seconds. */
function ageOfList(model) {
  const age = model.streams ? (model.now() - model.streams.loadedAt) / 1000 : 0;
  return model.ageOf('streams') ?? (age > loadAgeMax ? age : null);
}

/** Returns the texts of a stream's row. listAge: null if the list is current. */
export function describeStream(stream, listAge) {
  const age = listAge === null && stream.staleSeconds === null ? null : (listAge ?? 0) + (stream.staleSeconds ?? 0);
  const speed = age === null ? `${rate(stream.blocksPerSecond)} blocks/s, ${bytes(stream.bytesPerSecond)}/s` : 'unknown';
  const position = stream.to === null ? count(stream.next) : `${count(stream.next)} of ${count(stream.to)}`;
  return { age, speed, position, waitsFor: age === null ? stream.waitsFor ?? '' : '' };
}

/** Orders by the magnitude of the rate, so that rows with similar rates do not swap under the pointer. */
export function byLoad(a, b) {
  const magnitude = stream => Math.floor(Math.log10(1 + (stream.bytesPerSecond ?? 0)));
  return magnitude(b) - magnitude(a) || (a.id < b.id ? -1 : 1);
}

function streamView(end) {
  const { root, name, below, cells: [, chain, position, speed, waitsFor, action] } =
    plainRow(['Owner', 'Chain', 'Next block', 'Rate', 'Waits for', 'Action']);
  const asOf = ageLabel();
  const reason = make('span');
  const button = actionButton('admin', 'End');
  let current = null;
  waitsFor.append(reason, asOf);
  action.append(button);
  button.addEventListener('click', () => end(current));
  return {
    root,
    update({ stream, listAge }) {
      const shown = describeStream(stream, listAge);
      current = stream;
      attribute(root, 'data-stream', stream.id);
      asOf.show(root, shown.age);
      text(name, ownerOf(stream));
      text(below, `${stream.isDownload ? 'download' : 'stream'} ${short(stream.id, 8, 4)} on ${stream.gateway}`);
      text(chain, stream.chain);
      text(position, shown.position);
      text(speed, shown.speed);
      text(reason, shown.waitsFor);
      attribute(button, 'aria-label', `End stream ${short(stream.id, 8, 4)} of ${ownerOf(stream)}`);
    },
  };
}

/** Returns the render function. end(stream) is the action of a row's button. */
export function streamTable(end, redraw) {
  const views = new Keyed(byId('streams'), () => streamView(end), byId('stream-head'));
  const few = shorten('streams', streamsShown, redraw);
  return model => {
    const all = (model.streams?.items ?? []).toSorted(byLoad);
    const listAge = ageOfList(model);
    const shown = few(all);
    const isCurrent = listAge === null && all.every(stream => stream.staleSeconds === null);
    views.show(shown.map(stream => ({ stream, listAge })), ({ stream }) => stream.id);
    byId('streams-section').hidden = all.length === 0 && model.ageOf('streams') === null;
    byId('streams').hidden = all.length === 0;
    byId('streams-unknown').hidden = all.length > 0;
    byId('streams-partial').hidden = !model.streams?.isPartial;
    text(byId('streams-sum'), isCurrent && all.length > 0 && !model.streams.isPartial ? plural(all.length, 'open stream') : '');
  };
}
