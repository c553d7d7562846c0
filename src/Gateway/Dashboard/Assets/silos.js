// The table of a cluster's silos.

import { describeActivity, describeNodes } from './cluster.js';
import { Keyed, byId, text } from './dom.js';
import { words } from './format.js';
import { ageLabel, chip, plainRow } from './row.js';

const tones = { active: 'good', joining: 'busy', stopping: 'busy' };

function siloView() {
  const { root, name, below, cells: [, state, nodes, ranges, peers, download, problem] } =
    plainRow(['Silo', 'State', 'Nodes', 'Ranges', 'Peers', 'Download (3 s mean)', 'Problem']);
  const label = chip();
  const asOf = ageLabel();
  state.append(label, asOf);
  return {
    root,
    update({ silo, nodeCount, age }) {
      asOf.show(root, age);
      text(name, silo.name);
      text(below, silo.address);
      label.show(silo.problem ? 'bad' : tones[silo.state] ?? 'plain', words(silo.state));
      text(nodes, nodeCount);
      describeActivity(silo, age !== null).forEach((value, i) => text([ranges, peers, download][i], value));
      text(problem, silo.problem ?? '');
    },
  };
}

/** Returns the render function. */
export function siloTable() {
  const views = new Keyed(byId('silos'), siloView, byId('silo-head'));
  return model => {
    const nodes = model.unavailable.includes('nodes') ? null : model.nodes;
    const age = model.ageOf('verdict');
    const rows = (model.verdict?.silos ?? []).map(silo => ({ silo, age, nodeCount: describeNodes(silo, nodes) }));
    views.show(rows, ({ silo }) => `${silo.name}/${silo.address}`);
    byId('silos-section').hidden = !model.isCluster;
    byId('silos').hidden = rows.length === 0;
    byId('silos-unknown').hidden = rows.length > 0;
  };
}
