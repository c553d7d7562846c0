// Parts that several lists share: a row of a table that unfolds, pairs of facts, a chip.

import { attribute, make, text } from './dom.js';
import { asOf } from './format.js';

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
  const facts = make('dl.facts');
  const more = make('div');
  const box = make('div.fold', {}, facts, more, make('p.buttons', {}, ...actions));
  const second = make('tr.second', { role: 'row' }, make('td', { role: 'cell', colSpan: columns.length }, box));
  const refresh = () => {
    if (!second.hidden) describe({ facts: pairs => showFacts(facts, pairs), more });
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

/** Pairs of a name and a value; empty values are left out. */
export function showFacts(list, pairs) {
  const shown = pairs.filter(([, value]) => value);
  if (list.shown === JSON.stringify(shown)) return;
  list.shown = JSON.stringify(shown);
  list.replaceChildren(...shown.map(([name, value]) => make('div', {}, make('dt', {}, name), make('dd', {}, value))));
}

/** Collapses a long list, with a button to expand it. */
export function shorten(line, button, least, changed) {
  let isOpen = false;
  button.addEventListener('click', () => {
    isOpen = !isOpen;
    changed();
  });
  return (items, pinned = 0) => {
    const most = Math.max(least, Math.min(pinned, 2 * least));
    line.hidden = items.length <= most + 1;
    text(button, isOpen ? 'Show fewer' : 'Show all');
    return isOpen || line.hidden ? items : items.slice(0, most);
  };
}
