// Button actions: the request, and a confirmation before anything destructive.

import { count, short } from './format.js';
import { ask } from './forms.js';
import { call, get } from './gateway.js';
import { peerName, rangeName } from './labels.js';

/** model() and draw() belong to the page; open(form, values) shows a form. */
export function actions({ model, draw, open, reload }) {
  async function runAction(action) {
    try {
      await action();
    } catch (error) {
      await ask('The action failed', error.message);
    }

    draw();
  }

  const take = (request, set) => model().answer(request, thing => model()[set](thing));

  /** Pauses or cancels a range with send(query). If other owners keep it open, offers to stop it for all of them. */
  async function stopRange(verb, range, send) {
    let reason = 'You have withdrawn from';
    try {
      const request = send('');
      await take(request, 'setRange');
      if ((await request).outcome !== 'withdrawn') return;
    } catch (error) {
      if (error.code !== 'range-shared') throw error;
      reason = 'Several callers have posted';
    }

    const what = `${reason} ${rangeName(range)}. It was not stopped, because other owners need it. `
      + 'Only an administrator can stop it for all of them.';
    if (await ask('The range is shared', what, `${verb} for all owners`)) await take(send('?force=true'), 'setRange');
  }

  return {
    node: (verb, node) => runAction(async () => {
      if (verb === 'pause') return open('pause', { node: node.name });
      const path = `v1/nodes/${encodeURIComponent(node.name)}`;
      if (verb !== 'remove') return take(call('POST', `${path}/${verb}`), 'setNode');
      if (
        !(await ask(
          `Remove ${node.name}?`,
          'OpSync stops sending it blocks and deletes its address and secret. Its data is not affected.',
          'Remove',
        ))
      ) {
        return undefined;
      }
      await call('DELETE', path);
      return model().remove('node', node.name);
    }),
    range: (verb, range) => runAction(async () => {
      const path = `v1/ranges/${range.id}`;
      if (verb === 'resume') return take(call('POST', `${path}/resume`), 'setRange');
      if (verb === 'pause') return stopRange('Pause', range, query => call('POST', `${path}/pause${query}`));
      if (
        !(await ask(
          'Cancel this range?',
          `Stops fetching ${rangeName(range)}, unless it has other owners. Stored blocks are kept.`,
          'Cancel the range',
        ))
      ) {
        return undefined;
      }
      return stopRange('Cancel', range, query => call('DELETE', `${path}${query}`));
    }),
    peer: (verb, peer) => runAction(async () => {
      const path = `v1/peers/${encodeURIComponent(peer.peerId)}`;
      if (verb !== 'remove') return take(call('POST', `${path}/${verb}`), 'setPeer');
      if (
        !(await ask(
          `Remove ${peerName(peer.peerId)}?`,
          'Its score and addresses are deleted. An existing ban remains.',
          'Remove',
        ))
      ) {
        return undefined;
      }
      await call('DELETE', path);
      return model().remove('peer', peer.peerId);
    }),
    state: ({ chainId, job }) => runAction(async () => {
      const running = job.state === 'running';
      const name = job.number === null ? short(job.hash) : count(job.number);
      const what = running
        ? 'Fetched data is deleted, unless another state needs it.'
        : 'Its accounts, storage and code are deleted, except what other states share.';
      if (
        !(await ask(
          `${running ? 'Cancel' : 'Remove'} the state of block ${name}?`,
          what,
          running ? 'Cancel the fetch' : 'Remove',
        ))
      ) {
        return;
      }
      await call('DELETE', `v1/chains/${chainId}/states/${job.hash}`);
      await reload();
    }),
    unblock: network => runAction(async () => {
      await call('DELETE', `v1/blocked?network=${encodeURIComponent(network)}`);
      await reload();
    }),

    /**
     * The block above a gap contains the hash of the gap's highest block, so no other anchor is needed. For the lowest
     * gap, the user chooses the first block.
     */
    chain: (verb, chain, gap) => runAction(async () => {
      if (verb !== 'fetch') return open(verb, { chain: chain.name });
      const above = await get(`v1/chains/${chain.chainId}/blocks/${gap.last + 1}?format=header`);
      if (gap.isLowest) return open('range', { chain: chain.name, last: count(gap.last), hash: above.parentHash });
      const range = { chain: chain.name, first: gap.first, last: gap.last, anchor: { number: gap.last, hash: above.parentHash } };
      return take(call('POST', 'v1/ranges', range), 'setRange');
    }),
  };
}
