// The fleet: a row for each node that is kept at the tip.

import { steadyLag } from './curve.js';
import { attribute, make, text } from './dom.js';
import { driverOf, healthCheckOf } from './fleet.js';
import { about, asOf as formatAge, count, moment, rate } from './format.js';
import { latestOf, describeIncident, formatIncidentTime } from './incidents.js';
import { lagAxisBottom, lagAxisTop, lagChart } from './charts.js';
import { actionButton, ageLabel, chip, tableRow } from './row.js';
import { describeFacts, levelTone } from './labels.js';

const columns = ['Node', 'State', 'Serves', 'Lag', 'Head', 'Version', 'Driver', 'Lag history', 'Last incident'];
const syncModes = {
  'consensus-layer': 'OpSync sends every block (consensus-layer)',
  'execution-layer': 'the client syncs from its own peers (execution-layer)',
};

/** act(verb, node) carries out pause, resume and remove. model() is asked for what else is known. */
export function nodeView(act, model) {
  let node = null;
  const toggle = actionButton('admin');
  const remove = actionButton('admin', 'Remove');
  const row = tableRow(columns, [3, 4], [toggle, remove], describe);
  const [, state, serves, lag, head, version, driver, day, last] = row.cells;
  const word = chip();
  const stateMore = make('span.sub');
  const lagMain = make('b');
  const headMain = make('span');
  const headMore = make('span.sub');
  const said = make('span.said');
  const when = make('span.sub');
  const chart = lagChart([lagAxisTop, lagAxisBottom]);
  const hold = steadyLag();
  const versionText = make('span.clipped');
  const driverText = make('span');
  const silo = make('span.sub');
  const asOf = ageLabel();
  state.append(word, stateMore, asOf);
  lag.append(lagMain);
  head.append(headMain, headMore);
  version.append(versionText);
  driver.append(driverText, silo);
  day.append(chart.root);
  last.append(said, when);
  const isHalted = () => node.state === 'paused' || node.state === 'stopped';
  toggle.addEventListener('click', () => act(isHalted() ? 'resume' : 'pause', node));
  remove.addEventListener('click', () => act('remove', node));

  function describe({ facts }) {
    facts([
      ['Address', node.address],
      ['Kind', node.kind === 'opNode' ? 'an op-node' : 'an execution client'],
      ['Chain', model().nameOfChain(node.chainId)],
      ['Client version', node.version],
      ['Driver', driverOf(node)],
      ['Silo', node.silo],
      ['Block execution time', node.blockSeconds ? `${count(Math.round(node.blockSeconds * 1000))} ms` : null],
      ['Head', node.head ? `block ${count(node.head.number)}` : null],
      ['Safe', node.safe ? `block ${count(node.safe.number)}` : null],
      ['Finalized', node.finalized ? `block ${count(node.finalized.number)}` : null],
      ['Held', node.keptAt ? `at ${node.keptAt}, on purpose` : null],
      ['Status', node.note],
      ['Health check', healthCheckOf(node)],
      ['State', `${word.textContent} since ${moment(new Date(node.since))}`],
      ...describeFacts(node),
      ['Sync mode', node.kind === 'engine' && node.driver !== 'observe' ? syncModes[node.syncMode] : null],
      ['Added by', node.configured ? 'the configuration' : 'a command or the dashboard'],
    ]);
    text(toggle, isHalted() ? 'Resume' : 'Pause');
    remove.disabled = node.configured;
    attribute(remove, 'title', node.configured ? 'This node is defined in the configuration. Remove it there.' : null);
  }

  function showLast(incidents, problem, now, age) {
    // The incident list holds only the newest entries, so in a large outage it lacks some active problems.
    const active = problem ? [{ ...problem, status: 'open' }] : [];
    const latest = latestOf([...active, ...incidents], node.name);
    if (latest) text(said, describeIncident(latest));
    else text(said, age === null ? 'none recently' : 'unknown');
    attribute(said, 'title', latest?.text);
    if (latest) attribute(said, 'data-tone', latest.status === 'open' ? levelTone[latest.level] : null);
    else attribute(said, 'data-tone', 'none');
    if (latest && age !== null) text(when, formatAge(age));
    else text(when, latest ? formatIncidentTime(latest, now) : '');
  }

  return {
    root: row.root,
    update(item) {
      node = item.node;
      const known = model();
      const now = known.now();
      const shown = item.age === null ? hold(item.lag, now) : null;
      const { tone, label } = item;
      attribute(row.root, 'id', `node-${node.name}`);
      attribute(row.root, 'data-node', node.name);
      attribute(row.root, 'data-state', node.state);
      asOf.show(row.root, item.age);
      text(row.name, node.name);   // never abbreviated, because the names of a fleet may differ anywhere
      text(row.below, known.chains.length > 1 ? known.nameOfChain(node.chainId) : node.address.replace(/^https?:\/\//, ''));
      attribute(row.below, 'title', node.address);
      word.show(tone, label);
      const isMoving = item.age === null && node.state === 'syncing' && node.blocksPerSecond > 0;
      const speed = isMoving ? `${rate(node.blocksPerSecond)} blocks/s` : '';
      text(stateMore, item.detail || speed);
      text(serves, item.serves);
      text(versionText, node.version ?? '–');
      attribute(versionText, 'title', node.version);
      text(driverText, item.driver || '–');
      text(silo, node.silo ? `silo ${node.silo}` : '');
      text(lagMain, shown === null ? '–' : about(shown));
      attribute(lag, 'data-tone', tone === 'bad' || tone === 'warn' ? tone : null);
      text(headMain, node.head ? count(node.head.number) : '–');
      text(headMore, item.age === null && node.behind > 0 && node.state !== 'atTip' ? `${count(node.behind)} behind` : '');
      const history = known.histories.get(node.chainId);
      const own = known.incidents.filter(i => i.node === node.name);
      chart.show(history, history?.nodes.find(n => n.name === node.name)?.lag, own, node.name);
      showLast(own, item.problem, now, known.ageOf('verdict') ?? known.ageOf('incidents'));
      row.refresh();
    },
  };
}
