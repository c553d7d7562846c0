// Button actions: a confirmation before anything destructive, the request, and a sentence that states its result.

import { isAllowed } from './access.js';
import { count, short } from './format.js';
import { ask } from './forms.js';
import { call, get } from './gateway.js';
import { peerName, rangeName } from './labels.js';
import {
  describePeerResult, describeRangeResult, describeResumes, describeStateResult, listSome, stateName,
} from './outcomes.js';
import { perform } from './perform.js';
import { ownerOf } from './streams.js';

const nodePath = name => `v1/nodes/${encodeURIComponent(name)}`;
const peerPath = id => `v1/peers/${encodeURIComponent(id)}`;

/** Deletes an item that may remain in another state. Returns the item as it is then, or null if it no longer exists. */
async function deleteAndRead(path) {
  await call('DELETE', path);
  try {
    return await get(path);
  } catch (error) {
    if (error.status === 404) return null;
    const message = `The request was accepted, but its result cannot be read. ${error.message}`;
    throw Object.assign(new Error(message), { isOutcomeUnknown: true });
  }
}

/** model() and draw() belong to the page; open(form, values) shows a form. */
export function actions({ model, draw, open, reload }) {
  async function run(subject, action) {
    try {
      await perform(subject, action);
    } catch (error) {
      await ask(error.isOutcomeUnknown ? 'The result is unknown' : 'The action failed', error.message);
    }

    draw();
  }

  const take = (request, set) => model().answer(request, thing => model()[set](thing));

  /** Pauses or cancels a range with send(query). If other owners keep it open, an administrator may stop it for all. */
  async function stopRange(verb, range, send) {
    let result;
    try {
      const after = await take(send(''), 'setRange');
      result = describeRangeResult(after);
      if (after.outcome !== 'withdrawn' || !isAllowed(model().status, 'admin')) return result;
    } catch (error) {
      if (error.code !== 'range-shared' || !isAllowed(model().status, 'admin')) throw error;
      result = `Range ${rangeName(range)} was not stopped, because it has several owners.`;
    }

    if (!await ask('The range is shared', `${result} You can stop it for all of them.`, `${verb} for all owners`)) return result;
    return describeRangeResult(await take(send('?force=true'), 'setRange'));
  }

  async function changePeer(verb, id) {
    const after = await take(call('POST', `${peerPath(id)}/${verb}`), 'setPeer');
    reload();   // the blocklist has no event
    return describePeerResult(verb, id, after);
  }

  /** Resumes nodes, and reports the outcome for each. */
  const resume = names => run(`node/${names}`, async () => {
    const what = `OpSync sends blocks to ${listSome(names)} again.`;
    if (names.length > 1 && !await ask(`Resume ${count(names.length)} nodes?`, what, 'Resume all')) return undefined;
    const results = await Promise.allSettled(names.map(name => take(call('POST', `${nodePath(name)}/resume`), 'setNode')));
    const outcome = describeResumes(names, results);
    const errors = results.map(result => result.reason).filter(Boolean);
    if (errors.length === 0) return outcome;
    throw Object.assign(new Error(outcome), { isOutcomeUnknown: errors.every(error => error.isOutcomeUnknown) });
  });

  return {
    resume,
    node: (verb, node) => (verb === 'resume' ? resume([node.name]) : run(`node/${node.name}`, async () => {
      if (verb === 'pause') return open('pause', { node: node.name });
      const what = 'OpSync stops sending it blocks and deletes its address and secret. Its data is not affected.';
      if (!await ask(`Remove ${node.name}?`, what, 'Remove')) return undefined;
      await call('DELETE', nodePath(node.name));
      model().remove('node', node.name);
      return `Removed ${node.name}.`;
    })),
    range: (verb, range) => run(`range/${range.id}`, async () => {
      const path = `v1/ranges/${range.id}`;
      const chain = model().nameOfChain(range.chainId);
      if (verb === 'peer') return open('peer', { chain });
      if (verb === 'again') {
        const priority = range.priority || undefined;
        return open('range', { chain, first: count(range.first), last: count(range.last), priority });
      }

      if (verb === 'resume') return describeRangeResult(await take(call('POST', `${path}/resume`), 'setRange'));
      if (verb === 'pause') return stopRange('Pause', range, query => call('POST', `${path}/pause${query}`));
      const what = `Stops fetching ${rangeName(range)}, unless it has other owners. Stored blocks are kept.`;
      if (!await ask('Cancel this range?', what, 'Cancel the range')) return undefined;
      return stopRange('Cancel', range, query => call('DELETE', `${path}${query}`));
    }),
    stream: stream => run(`stream/${stream.id}`, async () => {
      const name = `${short(stream.id, 8, 4)} (${ownerOf(stream)})`;
      const what = stream.isDownload ? 'Its connection is aborted.' : 'Its caller gets an error that tells it not to resume.';
      const advice = 'To block the caller, revoke its token.';
      if (!await ask(`End stream ${name}?`, `${what} ${advice}`, 'End the stream')) return undefined;
      await call('DELETE', `v1/streams/${stream.id}`);
      const { streams } = model();
      if (streams) streams.items = streams.items.filter(({ id }) => id !== stream.id);
      return `Ended stream ${name}.`;
    }),
    peer: (verb, peer) => run(`peer/${peer.peerId}`, async () => {
      if (verb !== 'remove') return changePeer(verb, peer.peerId);
      const what = 'OpSync disconnects from it and deletes its addresses. A banned or blocked peer stays listed.';
      if (!await ask(`Remove ${peerName(peer.peerId)}?`, what, 'Remove')) return undefined;
      const after = await deleteAndRead(peerPath(peer.peerId));
      if (after === null) model().remove('peer', peer.peerId);
      else model().setPeer(after);
      return describePeerResult(verb, peer.peerId, after);
    }),
    state: ({ chainId, job }) => run(`state/${job.hash}`, async () => {
      const path = `v1/chains/${chainId}/states/${job.hash}`;
      const [verb, what, yes] = job.state === 'running'
        ? ['Cancel', 'Fetched data is deleted, unless another state needs it.', 'Cancel the fetch']
        : ['Remove', 'Its accounts, storage and code are deleted, except what other states share.', 'Remove'];
      if (!await ask(`${verb} ${stateName(job)}?`, what, yes)) return undefined;

      // The same request cancels a fetch and removes a stored state, and the fetch may have completed since it was loaded.
      const current = await get(path);
      const outcome = current.state === job.state
        ? describeStateResult(job, await deleteAndRead(path))
        : `Nothing was changed. ${describeStateResult(job, current)}`;
      await reload();
      return outcome;
    }),
    unblock: ({ kind, subject }) => run(`${kind}/${subject}`, async () => {
      if (kind === 'peer') return changePeer('unblock', subject);
      await call('DELETE', `v1/blocked?network=${encodeURIComponent(subject)}`);
      await reload();
      return `Removed ${subject} from the blocklist.`;
    }),

    /**
     * The block above a gap contains the hash of the gap's highest block, so no other anchor is needed. For the lowest
     * gap, the user chooses the first block. The form names the anchor's number, so that it stays when "Last block" is edited.
     */
    chain: (verb, chain, gap) => run(`chain/${chain.chainId}`, async () => {
      if (verb !== 'fetch') return open(verb, { chain: chain.name });
      const { parentHash: hash } = await get(`v1/chains/${chain.chainId}/blocks/${gap.last + 1}?format=header`);
      if (gap.isLowest) return open('range', { chain: chain.name, last: count(gap.last), number: count(gap.last), hash });
      const range = { chain: chain.name, first: gap.first, last: gap.last, anchor: { number: gap.last, hash } };
      return describeRangeResult(await take(call('POST', 'v1/ranges', range), 'setRange'));
    }),
  };
}
