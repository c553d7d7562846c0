// The fleet: a row for each node that is kept at the tip.

import { steadyLag } from './curve.js';
import { attribute, make, text } from './dom.js';
import { about, count, moment, rate } from './format.js';
import { latestOf, formatIncidentTime } from './incidents.js';
import { lagChart } from './charts.js';
import { chip, tableRow } from './row.js';
import { describeFacts, levelTone, nodeState } from './labels.js';

const columns = ['Node', 'State', 'Lag', 'Head', 'Lag history', 'Last incident'];
const syncModes = {
  'consensus-layer': 'OpSync sends every block (consensus-layer)',
  'execution-layer': 'the client syncs from its own peers (execution-layer)',
};

/** act(verb, node) carries out pause, resume and remove. model() is asked for what else is known. */
export function nodeView(act, model) {
  let node = null;
  const toggle = make('button.small', { type: 'button' });
  const remove = make('button.small', { type: 'button' }, 'Remove');
  const row = tableRow(columns, [2, 3], [toggle, remove], describe);
  const [, state, lag, head, day, last] = row.cells;
  const word = chip();
  const stateMore = make('span.sub');
  const lagMain = make('b');
  const headMain = make('span');
  const headMore = make('span.sub');
  const said = make('span.said');
  const when = make('span.sub');
  const picture = lagChart();
  const hold = steadyLag();
  state.append(word, stateMore);
  lag.append(lagMain);
  head.append(headMain, headMore);
  day.append(picture.svg);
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
      ['Block execution time', node.blockSeconds ? `${count(Math.round(node.blockSeconds * 1000))} ms` : null],
      ['Safe', node.safe ? `block ${count(node.safe.number)}` : null],
      ['Finalized', node.finalized ? `block ${count(node.finalized.number)}` : null],
      ['Held', node.keptAt ? `at ${node.keptAt}, on purpose` : null],
      ['Status', node.note],
      [nodeState(node)[1], `since ${moment(new Date(node.since))}`],
      ...describeFacts(node),
      ['Sync mode', node.kind === 'engine' ? syncModes[node.syncMode] : null],
      ['Added by', node.configured ? 'the configuration' : 'a command or the dashboard'],
    ]);
    text(toggle, isHalted() ? 'Resume' : 'Pause');
    remove.disabled = node.configured;
    attribute(remove, 'title', node.configured ? 'This node is defined in the configuration. Remove it there.' : null);
  }

  function showLast(incidents, now) {
    const latest = latestOf(incidents, node.name);
    text(said, !latest ? 'none this week' : model().isShared(latest) ? 'See above' : latest.text);
    attribute(said, 'title', latest?.text);
    attribute(said, 'data-tone', !latest ? 'none' : latest.status === 'open' ? levelTone[latest.level] : null);
    text(when, latest ? formatIncidentTime(latest, now) : '');
  }

  return {
    root: row.root,
    update(next) {
      node = next;
      const known = model();
      const now = known.now();
      const shown = hold(known.lagOf(node), now);
      const [tone, label] = nodeState(node, known.problemOf(node, true));
      attribute(row.root, 'id', `node-${node.name}`);
      attribute(row.root, 'data-node', node.name);
      attribute(row.root, 'data-state', node.state);
      text(row.name, node.name);
      text(row.below, known.chains.length > 1 ? known.nameOfChain(node.chainId) : node.address.replace(/^https?:\/\//, ''));
      attribute(row.below, 'title', node.address);
      word.show(tone, label);
      text(stateMore, node.state === 'syncing' && node.blocksPerSecond > 0 ? `${rate(node.blocksPerSecond)} blocks/s` : '');
      text(lagMain, shown === null ? '–' : about(shown));
      attribute(lag, 'data-tone', tone === 'bad' || tone === 'warn' ? tone : null);
      text(headMain, node.head ? count(node.head.number) : '–');
      text(headMore, node.behind > 0 && node.state !== 'atTip' ? `${count(node.behind)} behind` : '');
      const history = known.histories.get(node.chainId);
      const own = known.incidents.filter(i => i.node === node.name);
      picture.show(history, history?.nodes.find(n => n.name === node.name)?.lag, own, node.name);
      showLast(own, now);
      row.refresh();
    },
  };
}
