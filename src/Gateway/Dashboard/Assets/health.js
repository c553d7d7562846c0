// The dashboard's headline: health status, active problems and suggested actions.

import { attribute, byId, Keyed, make, text } from './dom.js';
import { about, abbreviateIds, count } from './format.js';
import { describeHidden, isCatchingUp, namesOf, linkOf, remedyOf, groupByCause } from './incidents.js';
import { actionButton, ageLabel, runbookLink, shorten } from './row.js';
import { headline, levelTone } from './labels.js';

const problemsShown = 5;          // more would hide the fleet

const remedies = { peer: 'Add a peer', prune: 'Delete old blocks', resume: 'Resume' };

/** remedy(name, incident) does what a button offers; redraw() is called when the list is opened. */
export function healthView(remedy, redraw) {
  const root = byId('verdict');
  const title = byId('verdict-title');
  const more = byId('verdict-more');
  const troubles = new Keyed(byId('troubles'), () => problemView(remedy));
  const few = shorten(byId('troubles-rest'), byId('troubles-all'), problemsShown, redraw);

  return (model, connection) => {
    const age = model.ageOf('verdict');
    const { isSilent, problem } = model.freshness;
    const areNodesCurrent = model.nodes.every(node => model.ageOf('node', node.name) === null);
    const summary = headline({
      verdict: model.verdict,
      nodes: areNodesCurrent ? model.nodes : [],
      chains: model.chains.filter(chain => model.ageOf('chain', chain.chainId) === null),
      lagOf: node => model.lagOf(node),
    }, { ...connection, isSilent, age, problem });
    attribute(root, 'data-tone', summary.tone);
    text(title, summary.title);
    text(more, summary.more);
    const { state, troubles: known = [] } = model.verdict ?? {};
    const all = groupByCause(known.filter(t => state !== 'catchingUp' || !isCatchingUp(t)));
    const shown = few(all);
    const problemCount = model.verdict?.count ?? 0;
    byId('troubles-box').hidden = all.length === 0;
    troubles.show(shown.map(group => ({ group, model, age })), item => item.group[0].id);
    text(byId('troubles-hidden'), describeHidden(all.slice(shown.length)));
    if (connection.state === 'lost') document.title = 'OpSync: no connection';
    else if (age !== null || (problem && problemCount === 0)) document.title = 'OpSync: not current';
    else document.title = problemCount > 0 ? `(${problemCount}) OpSync` : 'OpSync';
  };
}

/** A row for all nodes that have the same problem. */
function problemView(remedy) {
  let incident = null;
  let named = '';
  const who = make('span.who');
  const what = make('span');
  const code = make('code.quiet');
  const advice = make('p.quiet');
  const length = make('span');
  const asOf = ageLabel();
  const button = actionButton('admin');
  const runbook = runbookLink();
  const said = make('p', {}, who, what, ' ', code, ' ', runbook);
  button.addEventListener('click', () => remedy(remedyOf(incident), incident));

  function showNames(group, chains) {
    const { names, others } = namesOf(group, chains);
    const state = JSON.stringify([names, others]);
    if (state === named) return;
    named = state;
    who.replaceChildren(...names.map((name, i) => make('a', { href: linkOf(group[i]) }, name)));
    if (others > 0) who.append(make('a', { href: '#nodes-title' }, `and ${count(others)} others`));
  }

  return {
    root: make(
      'li', {}, make('span.mark', { 'aria-hidden': 'true' }), make('div', {}, said, advice), button,
      make('span.age', {}, length, asOf)),
    update({ group, model, age }) {
      [incident] = group;
      const way = remedyOf(incident);
      attribute(this.root, 'data-tone', levelTone[incident.level] ?? 'warn');
      attribute(this.root, 'data-code', incident.code);
      showNames(group, model.chains);
      text(what, abbreviateIds(incident.text));
      attribute(what, 'title', incident.text);
      text(code, incident.code);
      text(advice, incident.advice ?? '');
      advice.hidden = !incident.advice;
      runbook.show(incident.code);
      asOf.show(this.root, age);
      text(length, age === null ? `open for ${about((model.now() - Date.parse(incident.began)) / 1000)}` : '');
      text(button, way ? remedies[way] : '');
      button.hidden = !way;
    },
  };
}
