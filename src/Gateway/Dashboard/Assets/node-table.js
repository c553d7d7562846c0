// The node table: its filter, sort order and folded rows, and the progress of a rolling restart.

import { Keyed, attribute, byId, make, text } from './dom.js';
import { describeFolded, describeRollout, filterRows, fleetRows, sortRows } from './fleet.js';
import { count, plural } from './format.js';
import { periodName } from './labels.js';
import { nodeView } from './nodes.js';
import { ageLabel, shorten } from './row.js';

const rowsShown = 12;

/** Shows one tile per folded node, in the color of its state. */
function showFolded(rows) {
  const tiles = byId('nodes-tiles');
  const tones = rows.map(row => row.age === null ? row.tone : 'plain');
  const state = tones.join();
  if (tiles.drawn === state) return;
  tiles.drawn = state;
  tiles.replaceChildren(...tones.map(tone => make('i', { 'data-tone': tone })));
}

const rolloutAge = ageLabel();
byId('rollout-detail').after(' ', rolloutAge);

function showRollout(rollout, age) {
  byId('rollout').hidden = !rollout;
  if (!rollout) return;
  rolloutAge.show(byId('rollout'), age);
  attribute(byId('rollout'), 'data-tone', rollout.tone);
  text(byId('rollout-title'), rollout.title);
  text(byId('rollout-detail'), rollout.detail);
  byId('rollout-fill').style.inlineSize = `${rollout.share * 100}%`;
}

/** Returns the render function. */
export function nodeTable(act, model, redraw) {
  const table = byId('nodes');
  const filter = byId('nodes-filter');
  const sort = byId('nodes-sort');
  const headers = [...table.querySelectorAll('[data-sort]')];
  const views = new Keyed(table, () => nodeView(act, model), byId('node-head'));
  const fold = shorten('nodes', rowsShown, redraw, { describe: describeFolded });
  let isDescending = false;

  function sortBy(column, descending = column === 'lag') {
    sort.value = column;
    isDescending = descending;
    redraw();
  }

  filter.addEventListener('input', redraw);
  sort.addEventListener('change', () => sortBy(sort.value));
  for (const header of headers) {
    header.addEventListener('click', () => {
      if (header.dataset.sort === sort.value) sortBy(sort.value, !isDescending);
      else sortBy(header.dataset.sort);
    });
  }

  // A problem may link to a node that is folded or filtered out. Its row must exist before the browser follows the link.
  byId('troubles').addEventListener('click', ({ target }) => {
    const name = target.getAttribute('href')?.match(/^#node-(.+)/)?.[1];
    if (!name || byId(`node-${name}`)) return;
    filter.value = name;
    render();
  });

  function render() {
    const all = fleetRows(model());
    const matching = sortRows(filterRows(all, filter.value), sort.value, isDescending);
    const shown = fold(matching, { pinned: matching.filter(row => !row.isHealthy).length });
    views.show(shown, row => row.node.name);
    model().chainsWithRow = new Set(shown.map(row => row.node.chainId));
    showFolded(matching.slice(shown.length));
    showRollout(describeRollout(model().rollout), model().ageOf('rollout'));

    const direction = isDescending ? 'descending' : 'ascending';
    for (const header of headers) {
      attribute(header.parentNode, 'aria-sort', header.dataset.sort === sort.value ? direction : null);
    }

    text(byId('nodes-period'), `Lag, ${periodName(model().hours)}`);
    text(byId('nodes-sum'), matching.length < all.length ? `${count(matching.length)} of ${plural(all.length, 'node')}` : '');
    table.hidden = matching.length === 0;
    byId('nodes-tools').hidden = all.length < 2 && !filter.value;

    // The gateway may serve the list of nodes from memory while no silo responds.
    const isUnknown = (model().ageOf('nodes') ?? model().ageOf('verdict')) !== null || model().unavailable.includes('nodes');
    byId('nodes-empty').hidden = all.length > 0 || isUnknown;
    byId('nodes-unknown').hidden = all.length > 0 || !isUnknown;
    byId('nodes-no-match').hidden = all.length === 0 || matching.length > 0;
  }

  return render;
}
