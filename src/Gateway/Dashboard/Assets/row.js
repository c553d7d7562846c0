// Parts that several lists share: a row of a table that unfolds, pairs of facts, a chip.

import { Keyed, attribute, byId, make, text } from './dom.js';
import { asOf, count, plural } from './format.js';

/** A colored status label. */
export function chip() {
  const root = make('span.chip');
  return Object.assign(root, {
    show(tone, label) {
      text(root, label);
      attribute(root, 'data-tone', tone);
      root.classList.toggle('known', !['unknown', 'unavailable'].includes(label));
    },
  });
}

/** A label with the age of a value that is not current. show(row, age) also dims the row; age is from Model.ageOf(). */
export function ageLabel() {
  const root = make('span.as-of');
  return Object.assign(root, {
    show(row, age) {
      row.classList.toggle('old', age !== null);
      text(root, age === null ? '' : asOf(age));
    },
  });
}

/** A button that changes something. It is shown only to a caller with the scope. */
export const actionButton = (scope, label = '') => make('button.small', { type: 'button', 'data-needs': scope }, label);

/** A link to the runbook of an incident code, which the gateway serves. */
export const runbookLink = () => Object.assign(make('a.runbook', { target: '_blank' }, 'Runbook'), {
  show(code) {
    attribute(this, 'href', `page/runbook-${code}`);
  },
});

/** A button that shows and hides a box. update() fills the box while it is open. */
export function unfold(box, update, ...children) {
  const button = make('button.unfold', { type: 'button', 'aria-expanded': 'false' }, ...children);
  box.hidden = true;
  button.addEventListener('click', () => {
    box.hidden = !box.hidden;
    attribute(button, 'aria-expanded', String(!box.hidden));
    update();
  });
  return button;
}

/**
 * A row of a table, as a body of its own. The first cell unfolds a second row with facts and buttons.
 * columns: their names; actions: buttons of the second row; describe() gives the facts.
 */
export function tableRow(columns, numeric, actions, describe) {
  const facts = factList();
  const more = make('div');
  const box = make('div.fold', {}, facts, more, make('p.buttons', {}, ...actions));
  const second = make('tr.second', { role: 'row' }, make('td', { role: 'cell', colSpan: columns.length }, box));
  const refresh = () => {
    if (!second.hidden) describe({ facts: facts.show, more });
  };
  const name = make('span.name');
  const below = make('span.sub');
  const button = unfold(second, refresh, name);
  const cells = columns.map((label, i) => make(numeric.includes(i) ? 'td.num' : 'td', { role: 'cell', 'data-label': label }));
  cells[0].append(button, below);
  return {
    root: make('tbody', { role: 'rowgroup' }, make('tr', { role: 'row' }, ...cells), second),
    cells,
    name,
    below,
    refresh,
  };
}

/** A row of a table that does not unfold. */
export function plainRow(columns) {
  const name = make('span.name');
  const below = make('span.sub');
  const cells = columns.map(label => make('td', { role: 'cell', 'data-label': label }));
  cells[0].append(name, below);
  return { root: make('tbody', { role: 'rowgroup' }, make('tr', { role: 'row' }, ...cells)), cells, name, below };
}

function factView([name]) {
  const value = make('dd');
  return { root: make('div', {}, make('dt', {}, name), value), update: ([, next]) => text(value, next) };
}

/** A list of facts. show() takes pairs of a unique name and a value, and omits the empty values. */
export function factList() {
  const root = make('dl.facts');
  const views = new Keyed(root, factView);
  return Object.assign(root, { show: pairs => views.show(pairs.filter(([, value]) => value), ([name]) => name) });
}

/**
 * Folds a long list, and counts the items that are not shown in the element `${id}-rest`. Returns fold(items, options), which
 * returns the items to show. describe(hidden) may add a detail to the count. command lists the items that are not loaded.
 * options: pinned, the number of leading items that should stay visible; unloaded, the number of further items in the service.
 */
export function shorten(id, least, changed, { describe = hidden => `${count(hidden.length)} more`, command } = {}) {
  const label = make('span', { id: `${id}-hidden` });
  const button = make('button.small', { id: `${id}-all`, type: 'button' });
  const line = byId(`${id}-rest`);
  let isOpen = false;
  line.append(label, button);
  button.addEventListener('click', () => {
    isOpen = !isOpen;
    changed();
  });
  return (items, { pinned = 0, unloaded = 0 } = {}) => {
    const most = Math.max(least, Math.min(pinned, 2 * least));
    const isLong = items.length > most + 1;
    const shown = isLong && !isOpen ? items.slice(0, most) : items;
    const folded = shown.length < items.length && describe(items.slice(shown.length));
    const absent = unloaded > 0 && `${plural(unloaded, 'other')} only in “${command}”`;
    text(label, [folded, absent].filter(Boolean).join('; '));
    text(button, isOpen ? 'Show fewer' : 'Show all');
    label.hidden = !label.textContent;
    button.hidden = !isLong;
    line.hidden = label.hidden && button.hidden;
    return shown;
  };
}
