// Form definitions: the fields of each form, and the request built from them.

import { count, plural, readHash, readNumber, short, words } from './format.js';
import { targetState } from './labels.js';
import { describeNetworkBlock, describePause, describePeerResult, describeRangeResult } from './outcomes.js';

const chain = { name: 'chain', label: 'Chain', kind: 'chain' };
const hashOf = (name, label) => ({ name, label, mono: true, placeholder: '0x and 64 digits' });
const isGiven = text => Boolean(text?.trim());
const ofChain = ({ chain: name }, part) => `v1/chains/${encodeURIComponent(name)}/${part}`;

/** Parses a block from NUMBER:HASH in the hash field (as on the command line) or from two fields; null if empty. */
function readBlock(number, hash, otherwise = null) {
  const [, before = number ?? '', digits] = (hash ?? '').match(/^(?:(.*):)?(.*)$/s);
  if (!isGiven(digits)) {
    if (isGiven(before)) throw new Error('A trusted block needs its hash.');
    return null;
  }

  if (!isGiven(before) && otherwise === null) throw new Error('A trusted block needs its number.');
  return { number: isGiven(before) ? readNumber(before, 'The number of the trusted block') : otherwise, hash: readHash(digits) };
}

/**
 * Forms by name: title, why (description), verb (button label), the scope that it needs, fields, read(values), which returns
 * the path and body or throws a validation error, and result(response), which states what happened. Destructive forms also
 * have a confirmation question.
 */
export const formSpecs = {
  node: {
    title: 'Add a node',
    why: 'An execution client or op-node that OpSync brings to the tip and keeps there.',
    verb: 'Add',
    scope: 'admin',
    result: node => `Saved node ${node.name}.`,
    inMenu: true,
    fields: [
      { name: 'name', label: 'Name', placeholder: 'replica-1', required: true, maxLength: 64 },
      chain,
      {
        name: 'kind',
        label: 'Type',
        kind: 'choice',
        options: [
          ['engine', 'an execution client'],
          ['opNode', 'an op-node'],
        ],
      },
      {
        name: 'url',
        label: 'Address',
        mono: true,
        required: true,
        placeholder: 'http://10.0.0.21:8551',
        hint: ({ kind }) =>
          kind === 'opNode'
            ? 'Its RPC. It must run with --rpc.enable-admin.'
            : 'Its Engine API. Its op-node may keep running: OpSync takes over if that fails.',
      },
      {
        name: 'jwtSecret',
        label: 'JWT secret',
        kind: 'secret',
        placeholder: '64 digits',
        when: v => v.kind !== 'opNode',
        hint: () => 'The content of the client’s jwt.hex. The API never returns it.',
      },
      {
        name: 'syncMode',
        label: 'Sync mode when far behind',
        kind: 'choice',
        when: v => v.kind !== 'opNode',
        isExtra: true,
        options: [
          ['consensus-layer', 'OpSync sends every block'],
          ['execution-layer', 'the client syncs from its own peers'],
        ],
      },
      {
        name: 'skip',
        label: 'Skip the startup check of its heads against L1',
        kind: 'check',
        when: v => v.kind !== 'opNode',
        isExtra: true,
      },
    ],
    question: ({ name }, nodeNames) =>
      nodeNames.includes(name) && `${name} already exists. This replaces all of its settings, including its JWT secret.`,
    read(v) {
      if (!/^[A-Za-z0-9][A-Za-z0-9._-]*$/.test(v.name.trim())) {
        throw new Error('A name may contain letters, digits, dots, dashes and underscores, but no spaces.');
      }
      if (!/^(https?|wss?):\/\/./i.test(v.url.trim())) {
        throw new Error('The address has no URL scheme. Example: http://10.0.0.21:8551.');
      }
      const body = { name: v.name.trim(), chain: v.chain, [v.kind]: v.url.trim() };
      if (v.kind === 'engine') {
        if (isGiven(v.jwtSecret)) body.jwtSecret = v.jwtSecret.trim();
        Object.assign(body, { syncMode: v.syncMode, skipSyncStartCheck: Boolean(v.skip) });
      }

      return { path: 'v1/nodes', body };
    },
  },
  pause: {
    title: 'Pause a node',
    why: 'Stops sending blocks to the node. Its status shows the reason and the end time.',
    verb: 'Pause',
    scope: 'admin',
    result: describePause,
    fields: [
      { name: 'node', label: 'Node', isFixed: true },
      {
        name: 'seconds',
        label: 'Duration',
        kind: 'choice',
        options: [
          ['', 'until resumed'],
          ['600', '10 minutes'],
          ['3600', '1 hour'],
          ['28800', '8 hours'],
          ['86400', '1 day'],
          ['604800', '1 week'],
        ],
      },
      { name: 'why', label: 'Reason', maxLength: 200, placeholder: 'Disk replacement' },
    ],
    read({ node, seconds, why }) {
      const parts = [seconds && `seconds=${seconds}`, isGiven(why) && `why=${encodeURIComponent(why.trim())}`].filter(Boolean);
      const query = parts.length > 0 ? `?${parts.join('&')}` : '';
      return { path: `v1/nodes/${encodeURIComponent(node)}/pause${query}` };
    },
  },
  range: {
    title: 'Fetch a range',
    why: 'Backfills missing blocks. They are verified downward from a trusted block.',
    verb: 'Fetch',
    scope: 'sync',
    result: describeRangeResult,
    inMenu: true,
    fields: [
      chain,
      { name: 'first', label: 'First block', kind: 'number', required: true },
      { name: 'last', label: 'Last block', kind: 'number', placeholder: 'the newest' },
      {
        ...hashOf('hash', 'Hash of a trusted block'),
        hint: () =>
          'The last block or one up to 8,192 above it. Optional if an anchor or the latest block covers the range.',
      },
      { name: 'number', label: 'Its number', kind: 'number', placeholder: 'as the last block' },
      { name: 'priority', label: 'Priority, from −100 to 100', kind: 'number', placeholder: '0', isExtra: true },
      { name: 'peer', label: 'Preferred peer', mono: true, placeholder: 'its id', isExtra: true },
    ],
    read(v) {
      const first = readNumber(v.first, 'The first block');
      const last = isGiven(v.last) ? readNumber(v.last, 'The last block') : null;
      if (last !== null && first > last) throw new Error('The first block is above the last one.');
      const body = { chain: v.chain, first, last };
      const anchor = readBlock(v.number, v.hash, last);
      if (anchor) body.anchor = anchor;
      if (isGiven(v.priority)) {
        body.priority = Number(v.priority.replace('−', '-'));
        if (!Number.isInteger(body.priority)) throw new Error('The priority must be a whole number from −100 to 100.');
      }

      if (isGiven(v.peer)) body.preferredPeer = v.peer.trim();
      return { path: 'v1/ranges', body };
    },
  },
  peer: {
    title: 'Add a peer',
    why: 'An op-node, an execution client or another OpSync to fetch blocks from.',
    verb: 'Add',
    scope: 'admin',
    result: peer => describePeerResult('add', peer.peerId, peer),
    inMenu: true,
    fields: [
      chain,
      {
        name: 'address',
        label: 'Address',
        mono: true,
        required: true,
        maxLength: 512,
        placeholder: '/ip4/…/tcp/9222/p2p/16Uiu2HA…',
        hint: () => 'A TCP multiaddr that ends in the peer’s id, or the enode URL of an execution client.',
      },
    ],
    read: v => ({ path: 'v1/peers', body: { chain: v.chain, address: v.address.trim() } }),
  },
  target: {
    title: 'Sync to a block',
    why: 'Fetches all blocks between the stored ones and a target block.',
    verb: 'Sync',
    scope: 'sync',
    result: target => `The sync to ${short(target.hash, 10, 6)} has the state "${targetState(target)[1]}".`,
    inMenu: true,
    fields: [
      chain,
      {
        name: 'to',
        label: 'Up to',
        kind: 'choice',
        options: [
          ['safe', 'the safe head'],
          ['finalized', 'the finalized head'],
          ['unsafe', 'the newest head'],
          ['hash', 'a block that you trust'],
        ],
      },
      { ...hashOf('hash', 'Its hash'), when: v => v.to === 'hash', required: true },
      { name: 'number', label: 'Its number', kind: 'number', when: v => v.to === 'hash', placeholder: 'if you know it' },
      { name: 'first', label: 'All blocks from', kind: 'number', placeholder: 'the stored ones on', isExtra: true },
    ],
    read(v) {
      const body = { to: v.to };
      if (v.to === 'hash') {
        const [, before = v.number ?? '', digits] = v.hash.match(/^(?:(.*):)?(.*)$/s);
        body.to = readHash(digits);
        if (isGiven(before)) body.number = readNumber(before, 'The number of the block');
      }

      if (isGiven(v.first)) body.first = readNumber(v.first, 'The first block');
      return { path: ofChain(v, 'targets'), body };
    },
  },
  state: {
    title: 'Fetch a state',
    why: 'Downloads the accounts, storage and code after a block. Replaces an older fetch.',
    verb: 'Fetch',
    scope: 'sync',
    result: state => `The state fetch for ${short(state.hash, 10, 6)} is ${words(state.state)}.`,
    inMenu: true,
    fields: [
      chain,
      {
        name: 'of',
        label: 'Of',
        kind: 'choice',
        options: [
          ['safe', 'the newest safe block'],
          ['hash', 'a stored block'],
        ],
      },
      { name: 'number', label: 'Its number', kind: 'number', when: v => v.of === 'hash', required: true },
      { ...hashOf('hash', 'Its hash'), when: v => v.of === 'hash', required: true },
    ],
    read(v) {
      const block = v.of === 'hash' ? readBlock(v.number, v.hash) : null;
      if (v.of === 'hash' && !block) throw new Error('The block needs its hash.');
      return { path: ofChain(v, 'states'), body: { block: block ? `${block.number}:${block.hash}` : 'safe' } };
    },
  },
  anchor: {
    title: 'Trust a block',
    why: 'Adds an anchor: all lower blocks are verified against it. Compare the hash with a node that you trust.',
    verb: 'Trust it',
    scope: 'admin',
    result: anchor => `Block ${count(anchor.number)} is trusted. Its chain lists it under "Gaps and store".`,
    inMenu: true,
    fields: [
      chain,
      { name: 'number', label: 'Number', kind: 'number', required: true },
      { ...hashOf('hash', 'Hash'), required: true },
    ],
    read(v) {
      const block = readBlock(v.number, v.hash);
      if (!block) throw new Error('The block needs its number and its hash.');
      return { path: ofChain(v, 'anchors'), body: block };
    },
  },
  blocked: {
    title: 'Block an address',
    why: 'Rejects connections from an address or a subnet. Open connections are closed immediately.',
    verb: 'Block',
    scope: 'admin',
    result: describeNetworkBlock,
    inMenu: true,
    fields: [
      { name: 'network', label: 'Address or subnet', mono: true, required: true, placeholder: '198.51.100.0/24' },
      { name: 'hours', label: 'Duration in hours', kind: 'number', placeholder: 'until unblocked' },
    ],
    read(v) {
      const body = { network: v.network.trim() };
      if (isGiven(v.hours)) body.seconds = readNumber(v.hours, 'The number of hours') * 3_600;
      return { path: 'v1/blocked', body };
    },
  },
  prune: {
    title: 'Delete old blocks',
    why: 'Frees space immediately. Deleted blocks must be fetched again if they are needed later.',
    verb: 'Delete',
    scope: 'admin',
    result: ({ blocks }) => blocks > 0 ? `Deleting ${plural(blocks, 'block')}.` : 'No stored block is below that height.',
    fields: [
      chain,
      { name: 'below', label: 'Delete everything below block', kind: 'number', required: true },
      { name: 'force', label: 'Include blocks that a node, a range or a state still needs', kind: 'check' },
    ],
    question: ({ below, force }) =>
      `Every block below ${count(below)} will be deleted${force ? ', even if a node, a range or a state still needs it' : ''}.`,
    read: v => ({ path: ofChain(v, 'prune'), body: { below: readNumber(v.below, 'The block'), force: Boolean(v.force) } }),
  },
};
