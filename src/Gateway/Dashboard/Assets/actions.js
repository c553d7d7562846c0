// What a click on a thing does: the request, and the question before something is lost.

import { count, short } from './format.js';
import { ask } from './forms.js';
import { call, get } from './gateway.js';
import { peerName, rangeName } from './labels.js';

/** model() and draw() belong to the page; open(wish, values) shows a form. */
export function actions({ model, draw, open, reload }) {
  async function carryOut(action) {
    try {
      await action();
    } catch (error) {
      await ask('That did not work', error.message);
    }

    draw();
  }

  const take = (request, set) => model().answer(request, thing => model()[set](thing));

  return {
    node: (verb, node) => carryOut(async () => {
      if (verb === 'pause') return open('pause', { node: node.name });
      const path = `v1/nodes/${encodeURIComponent(node.name)}`;
      if (verb !== 'remove') return take(call('POST', `${path}/${verb}`), 'setNode');
      if (
        !(await ask(
          `Remove ${node.name}?`,
          'It gets no more blocks, and its address and secret are forgotten. The node keeps what it has.',
          'Remove',
        ))
      )
        return undefined;
      await call('DELETE', path);
      return model().remove('node', node.name);
    }),
    range: (verb, range) => carryOut(async () => {
      if (verb !== 'cancel') return take(call('POST', `v1/ranges/${range.id}/${verb}`), 'setRange');
      if (
        !(await ask(
          'Cancel this range?',
          `Nothing more is fetched of ${rangeName(range)}. What is stored stays.`,
          'Cancel the range',
        ))
      )
        return undefined;
      return take(call('DELETE', `v1/ranges/${range.id}`), 'setRange');
    }),
    peer: (verb, peer) => carryOut(async () => {
      const path = `v1/peers/${encodeURIComponent(peer.peerId)}`;
      if (verb !== 'remove') return take(call('POST', `${path}/${verb}`), 'setPeer');
      if (
        !(await ask(
          `Forget ${peerName(peer.peerId)}?`,
          'Its score and addresses are forgotten. Its ban, if it has one, stays.',
          'Forget',
        ))
      )
        return undefined;
      await call('DELETE', path);
      return model().remove('peer', peer.peerId);
    }),
    state: ({ chainId, job }) => carryOut(async () => {
      const running = job.state === 'running', name = job.number === null ? short(job.hash) : count(job.number);
      const what = running
        ? 'What was fetched is deleted, if no other state needs it.'
        : 'Its accounts, storage and code are deleted, except what other states share.';
      if (
        !(await ask(
          `${running ? 'Cancel' : 'Forget'} the state of block ${name}?`,
          what,
          running ? 'Cancel the fetch' : 'Forget',
        ))
      )
        return;
      await call('DELETE', `v1/chains/${chainId}/states/${job.hash}`);
      await reload();
    }),
    unblock: network => carryOut(async () => {
      await call('DELETE', `v1/blocked?network=${encodeURIComponent(network)}`);
      await reload();
    }),

    /**
     * The block above a gap names the hash of the highest block in it: no other anchor is needed. How far down the lowest gap is
     * wanted, a person says.
     */
    chain: (verb, chain, gap) => carryOut(async () => {
      if (verb !== 'fetch') return open(verb, { chain: chain.name });
      const above = await get(`v1/chains/${chain.chainId}/blocks/${gap.last + 1}?format=header`);
      if (gap.isLowest) return open('range', { chain: chain.name, last: count(gap.last), hash: above.parentHash });
      const range = { chain: chain.name, first: gap.first, last: gap.last, anchor: { number: gap.last, hash: above.parentHash } };
      return take(call('POST', 'v1/ranges', range), 'setRange');
    }),
  };
}
