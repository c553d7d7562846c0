// The work of a cluster's members: each silo's ranges, peers and download rate, and the gateways with their streams.

import { Keyed, byId, text } from './dom.js';
import { bytes, count, plural, rate } from './format.js';
import { ageLabel, plainRow } from './row.js';

const hasEnded = state => ['lost', 'stopped'].includes(state);

/** Returns the texts of a silo's ranges, peers and download rate. A silo that has ended does no work. */
export function describeActivity({ state, activity }, isOld) {
  if (!activity) return Array(3).fill(hasEnded(state) ? '–' : 'unknown');
  const { ranges, peers, blocksPerSecond, bytesPerSecond } = activity;
  const download = blocksPerSecond === undefined ? 'unknown' : `${rate(blocksPerSecond)} blocks/s, ${bytes(bytesPerSecond)}/s`;
  return [count(ranges), count(peers), isOld ? '–' : download];
}

/** Returns the text of a silo's number of nodes. nodes: null if the list is unavailable. */
export function describeNodes({ name, state }, nodes) {
  if (hasEnded(state)) return '–';
  return state === 'unreachable' || nodes === null ? 'unknown' : count(nodes.filter(node => node.silo === name).length);
}

function gatewayView() {
  const { root, name, below, cells: [, version, streams] } = plainRow(['Gateway', 'Version', 'Open streams']);
  const asOf = ageLabel();
  below.after(asOf);
  return {
    root,
    update({ gateway, age }) {
      asOf.show(root, age);
      text(name, gateway.name);
      text(below, gateway.address);
      text(version, gateway.version);
      text(streams, count(gateway.openStreams));
    },
  };
}

/** Returns the render function. */
export function gatewayTable() {
  const views = new Keyed(byId('gateways'), gatewayView, byId('gateway-head'));
  return model => {
    const gateways = model.verdict?.gateways ?? [];
    const isComplete = !model.verdict?.otherGatewaysUnknown;
    const age = model.ageOf('verdict');
    const streams = gateways.reduce((sum, gateway) => sum + gateway.openStreams, 0);
    views.show(gateways.map(gateway => ({ gateway, age })), ({ gateway }) => `${gateway.name}/${gateway.address}`);
    byId('gateways-section').hidden = !model.isCluster;
    byId('gateways').hidden = gateways.length === 0;
    byId('gateways-unknown').hidden = gateways.length > 0;
    byId('gateways-partial').hidden = isComplete;
    text(byId('gateways-sum'), gateways.length > 0 && isComplete && age === null ? plural(streams, 'open stream') : '');
  };
}
