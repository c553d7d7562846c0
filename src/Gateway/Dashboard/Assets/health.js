// The dashboard's headline: health status, active problems and suggested actions.

import { attribute, byId, Keyed, make, text } from './dom.js';
import { about, abbreviateIds, count, plural } from './format.js';
import { describeHidden, isCatchingUp, namesOf, linkOf, quoteFirst, remedyOf, groupByCause, splitByText } from './incidents.js';
import { actionButton, ageLabel, runbookLink, shorten } from './row.js';
import { headline, levelTone } from './labels.js';

const problemsShown = 5;          // more would hide the fleet

const remedies = { peer: 'Add a peer', prune: 'Delete old blocks', resume: 'Resume' };

/** remedy(name, incidents) does what a button offers; redraw() is called when the list is opened. */
export function healthView(remedy, redraw) {
  const root = byId('verdict');
  const title = byId('verdict-title');
  const more = byId('verdict-more');
  const troubles = new Keyed(byId('troubles'), () => problemView(remedy));
  const few = shorten('troubles', problemsShown, redraw, { describe: describeHidden });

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
    if (connection.state === 'lost') document.title = 'OpSync: no connection';
    else if (age !== null || (problem && problemCount === 0)) document.title = 'OpSync: not current';
    else document.title = problemCount > 0 ? `(${problemCount}) OpSync` : 'OpSync';
  };
}

function linkView() {
  const root = make('a');
  return {
    root,
    update({ href, label }) {
      attribute(root, 'href', href);
      text(root, label);
    },
  };
}

/** Links to the section that lists the subjects of a group. */
function linkToOthers([{ node, peer }], others) {
  const section = (node && 'nodes') ?? (peer && 'peers') ?? 'chains';
  return { href: `#${section}-title`, label: `and ${plural(others, 'other')}` };
}

/** A sentence, with links to the subjects for which it is true. */
function statementView() {
  const who = make('span.who');
  const what = make('span');
  const links = new Keyed(who, linkView);
  return {
    root: make('span.statement', {}, who, what),
    update({ targets, sentence }) {
      links.show(targets, link => link.href);
      text(what, abbreviateIds(sentence));
      attribute(what, 'title', sentence);
    },
  };
}

function statementsOf(group, chains) {
  const { parts, others } = splitByText(group);
  const statements = parts.map(part => {
    const { names, others: unnamed } = namesOf(part, chains);
    const targets = names.map((label, i) => ({ href: linkOf(part[i]), label }));
    if (unnamed > 0) targets.push(linkToOthers(group, unnamed));
    return { id: part[0].id, targets, sentence: part[0].text };
  });
  return others > 0 ? [...statements, { id: 'others', targets: [linkToOthers(group, others)], sentence: '' }] : statements;
}

/** A row for all nodes that have the same problem. */
function problemView(remedy) {
  let incidents = [];
  const said = make('span');
  const statements = new Keyed(said, statementView);
  const code = make('code.quiet');
  const advice = make('p.quiet');
  const length = make('span');
  const asOf = ageLabel();
  const button = actionButton('admin');
  const runbook = runbookLink();
  button.addEventListener('click', () => remedy(remedyOf(incidents[0]), incidents));

  return {
    root: make(
      'li', {}, make('span.mark', { 'aria-hidden': 'true' }),
      make('div', {}, make('p', {}, said, ' ', code, ' ', runbook), advice), button, make('span.age', {}, length, asOf)),
    update({ group, model, age }) {
      incidents = group;
      const [incident] = group;
      const way = remedyOf(incident);
      attribute(this.root, 'data-tone', levelTone[incident.level] ?? 'warn');
      attribute(this.root, 'data-code', incident.code);
      statements.show(statementsOf(group, model.chains), statement => statement.id);
      text(code, incident.code);
      text(advice, quoteFirst(group, 'advice', model.chains) ?? '');
      advice.hidden = !incident.advice;
      runbook.show(incident.code);
      asOf.show(this.root, age);
      text(length, age === null ? `open for ${about((model.now() - Date.parse(incident.began)) / 1000)}` : '');
      text(button, way === 'resume' && group.length > 1 ? `Resume all ${count(group.length)}` : remedies[way] ?? '');
      button.hidden = !way;
    },
  };
}
