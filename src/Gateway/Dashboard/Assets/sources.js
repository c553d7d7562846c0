// The table of trusted sources.

import { Keyed, byId, text } from './dom.js';
import { count, plural } from './format.js';
import { ageLabel, chip, plainRow, shorten } from './row.js';

const sourcesShown = 8;
const kinds = { opNode: 'op-node', execution: 'execution client', supernode: 'op-supernode' };

function sourceView() {
  const { root, name, below, cells: [, state, safe, problem] } = plainRow(['Source', 'State', 'Safe head', 'Problem']);
  const label = chip();
  const asOf = ageLabel();
  state.append(label, asOf);
  return {
    root,
    update({ chain, source, age }) {
      asOf.show(root, age);
      text(name, source.host);
      text(below, `${kinds[source.kind] ?? source.kind}, ${chain.name}`);
      if (source.problem) label.show('warn', 'ignored');
      else label.show('good', 'in use');
      text(safe, source.safe ? count(source.safe.number) : 'not known');
      text(problem, source.problem ?? '');
    },
  };
}

/** Returns the render function. */
export function sourceTable(redraw) {
  const views = new Keyed(byId('sources'), sourceView, byId('source-head'));
  const fold = shorten('sources', sourcesShown, redraw);
  return model => {
    // Two sources may share a host and differ only in their path, so the position identifies a source.
    const rows = [...model.details.values()].flatMap(({ chain, sources }) => (chain.sources ?? sources).map(
      (source, i) => ({ chain, source, key: `${chain.chainId}/${i}`, age: model.ageOf('chain', chain.chainId) })));
    const used = rows.filter(row => !row.source.problem);
    const shown = fold([...rows.filter(row => row.source.problem), ...used], { pinned: rows.length - used.length });
    views.show(shown, row => row.key);
    const isCurrent = rows.every(row => row.age === null);
    text(byId('sources-sum'), isCurrent ? `${count(used.length)} of ${plural(rows.length, 'source')} in use` : '');
    byId('sources-section').hidden = rows.length === 0;
  };
}
