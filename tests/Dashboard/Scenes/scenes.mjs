// Service states as the gateway would report them. Each scene is rebuilt for every request.

import { ago, chain, day, hash, history, incident, node, peer, range, verdict } from './answers.mjs';

const mainnet = 141_203_118, base = 39_608_024, unichain = 35_870_511;

const scene = (now, given) => ({
  now, uptime: 9 * day, anonymous: 'all', chains: [], nodes: [], ranges: [], peers: [], blocked: [], histories: [], incidents: [],
  rollout: { held: false, over: true, note: null, nodes: [] },
  states: {}, targets: {}, verdict: verdict((given.incidents ?? []).filter(i => i.ended === null)), ...given,
});

const source = { kind: 'opNode', host: '10.0.0.7:9545', problem: null, safe: { number: mainnet - 74, hash: hash(1) } };

function healthyMainnet(now, given = {}) {
  return chain(now, {
    islands: [[mainnet - 2_592_000, mainnet]], sources: [source],
    safe: { number: mainnet - 74, hash: hash(1) }, finalized: { number: mainnet - 612, hash: hash(2) }, peers: 14,
      usablePeers: 11,
    store: { blocks: 2_592_001, bytes: 41e9, freeBytes: 460e9, daysLeft: 338, keep: '60d', pruning: null, problem: null },
      ...given,
  });
}

function healthyBase(now, given = {}) {
  return chain(now, {
    chainId: 8453, name: 'base-mainnet', islands: [[base - 1_300_000, base]],
    sources: [{ ...source, host: '10.0.0.8:9545', safe: { number: base - 58, hash: hash(3) } }],
    safe: { number: base - 58, hash: hash(3) }, finalized: { number: base - 590, hash: hash(4) }, peers: 9, usablePeers: 8,
    store: { blocks: 1_300_001, bytes: 160e9, freeBytes: 460e9, daysLeft: 63, keep: null, pruning: null, problem: null },
      ...given,
  });
}

const peers = now => [
  peer(now, { seed: 1, bytes: 21.4e9, ok: 1_204_118, requests: 1_204_300, configured: true, agent: 'opsync/0.1.0' }),
  peer(now, { seed: 2, bytes: 12.2e9, ok: 804_118, requests: 804_201, inFlight: 2 }),
  peer(now, { seed: 3, bytes: 3.1e9, ok: 104_118, requests: 109_300, notFound: 5_182, agent: 'op-node/v1.18.2' }),
  peer(now, { peerId: 'rpc:provider.example~1f0c2a9b', agent: '', addresses: [], chains: [8453], bytes: 1.1e9, ok: 9_100,
    requests: 9_100, rate: 25 }),
  peer(now, { seed: 5, connected: false, state: 'It does not answer.', score: 0, agent: '',
    addresses: ['/ip4/198.51.100.4/tcp/9222'] }),
];

const fleet = now => [
  node(now, { name: 'reth-1', number: mainnet, address: 'http://10.0.0.21:8551' }),
  node(now, { name: 'reth-2', number: mainnet, address: 'http://10.0.0.22:8551' }),
  node(now, { name: 'base-1', chainId: 8453, number: base, address: 'http://10.0.0.31:8551' }),
];

const outage = now => incident(now, {
  node: 'reth-2', text: 'Node is unreachable: connection refused.', advice: 'Start it, or correct its address.', began: 34_200,
    ended: 32_400,
});

const climb = part => Math.round(1_800 * part) + 2;

/** Three nodes, two chains, one incident in the past. */
function healthy(now) {
  return scene(now, {
    chains: [healthyMainnet(now), healthyBase(now)], nodes: fleet(now), peers: peers(now), incidents: [outage(now)],
    histories: [
      history(now, { nodes: ['reth-1', 'reth-2'], bumps: [{ node: 'reth-2', from: 34_200, to: 32_400, lag: climb }] }),
      history(now, { chainId: 8453, nodes: ['base-1'] }),
    ],
    ranges: [range(now, { first: mainnet - 2_592_000, last: mainnet - 2_000_000, state: 'complete', stored: 592_001,
      began: 80_000, ended: 71_000 })],
  });
}

/** The scene of the README screenshot: a cluster fetches a range, and has banned one of its peers. */
function picture(now) {
  const silos = [[1, 2, 212, 6.4e6], [0, 1, 174, 5.2e6]].map(([ranges, peerCount, blocksPerSecond, bytesPerSecond], i) => ({
    name: `silo-${i + 1}`, address: `10.0.1.${i + 2}:11111`, state: 'active', problem: null,
    activity: { ranges, peers: peerCount, blocksPerSecond, bytesPerSecond },
  }));
  const gateways = [7, 5].map((openStreams, i) =>
    ({ name: `gateway-${i + 1}`, address: `10.0.2.${i + 2}:8645`, version: 'dev', openStreams }));
  const sources = [
    [5_410, { seed: 1, silo: 'silo-2', agent: 'opsync/dev', inFlight: 512 }],
    [4_630, { peerId: 'rpc:provider.example', silo: 'silo-1', agent: '', addresses: [], inFlight: 448 }],
    [1_960, { seed: 2, silo: 'silo-1', inFlight: 64 }],
    [64, { seed: 3, silo: 'silo-2', state: 'banned', connected: false, bannedUntil: ago(now, -3_500), rejected: 3 }],
  ].map(([blocks, given]) => ({ blocks, ...peer(now, { ...given, bytes: blocks * 30e3 }) }));
  return {
    ...healthy(now),
    nodes: fleet(now).map((one, i) => ({ ...one, silo: silos[i % 2].name })),
    peers: sources,
    verdict: { ...verdict([]), silos, gateways },
    ranges: [range(now, {
      first: 120_000_001, last: 120_020_000, stored: 10_240, cursor: 120_009_760, inFlight: 1_024, quarantined: 1_760,
      stages: { stored: 10_240, quarantined: 1_760, requested: 1_024, missing: 6_976 }, postedBy: ['indexer'], silo: 'silo-1',
      blocksPerSecond: 386, bytesPerSecond: 11.6e6, timeLeft: { lowSeconds: 24, highSeconds: 27, unknown: null }, began: 31,
      shares: sources.map(({ peerId, blocks, bytes, silo }) => ({ peerId, blocks, bytes, silo })),
    })],
  };
}

/** The same cluster after one silo was lost, before the work of the others is known. */
function mixed(now) {
  const all = picture(now);
  const [open] = all.ranges;
  const lost = { name: 'silo-3', address: '10.0.1.4:11111', state: 'lost', problem: 'The silo stopped responding.' };
  for (const item of [open, ...open.shares, ...all.peers]) delete item.silo;
  for (const member of ['stages', 'postedBy']) delete open[member];
  delete all.verdict.silos[0].activity;
  const down = incident(now, { code: 'siloLost', chainId: null, text: 'Silo silo-3 stopped responding.', began: 40 });
  return { ...all, incidents: [down], verdict: { ...verdict([down]), silos: [...all.verdict.silos, lost] } };
}

/** Right after the first start: no peers, nothing stored. */
function empty(now) {
  return scene(now, {
    uptime: 40, chains: [chain(now, { name: 'my-chain', chainId: 901, state: 'waiting', note: 'No peer is known.', anchors: 0,
      signer: null })],
    histories: [history(now, { chainId: 901, hours: 0 })],
    incidents: [incident(now, { code: 'noPeers', chainId: 901, text: 'No peer is available.',
      advice: 'Add a peer: opsync peers add ADDRESS.', began: 30 })],
  });
}

/** The first blocks come in: 598 of 20,000. */
function first(now) {
  const last = mainnet, from = mainnet - 19_999;
  const catching = incident(now, { code: 'nodeCatchingUp', level: 'notice', node: 'node-1',
    text: 'It catches up: 19,000 blocks to go, 41 a second.', began: 300 });
  return scene(now, {
    uptime: 400,
    chains: [chain(now, { islands: [[last - 597, last]], from, missing: 19_402, state: 'behind',
      note: `19402 blocks are missing up to block ${last}.`, peers: 2, usablePeers: 2 })],
    ranges: [range(now, {
      first: from, last, stored: 598, cursor: last - 598, inFlight: 12, quarantined: 4, blocksPerSecond: 41.2,
        bytesPerSecond: 2.4e6, bytes: 31e6,
      timeLeft: { lowSeconds: 430, highSeconds: 520, unknown: null },
      shares: [{ peerId: peers(now)[0].peerId, blocks: 400, bytes: 21e6 }, { peerId: peers(now)[1].peerId, blocks: 198,
        bytes: 10e6 }],
    })],
    peers: peers(now).slice(0, 2), nodes: [node(now, { number: last - 19_000, top: last, state: 'waiting', lag: 38_000,
      note: 'It waits for blocks that are being fetched.' })],
    incidents: [catching],
    histories: [history(now, { hours: 0.1, speed: 40, lag: 3, nodes: ['node-1'], bumps: [{ node: 'node-1', from: 9e9, to: 0,
      lag: 38_000 }] })],
    verdict: verdict([catching], 'Catching up: 19,402 blocks, about 8 minutes.'),
  });
}

/** 40 nodes on three chains, two of them unhealthy. */
function forty(now, size = 40) {
  const kinds = [[10, 'op', mainnet], [8453, 'base', base], [130, 'uni', unichain]];
  const nodes = Array.from({ length: size }, (_, i) => {
    const [chainId, name, number] = kinds[i % 5 === 4 ? 2 : i % 2];
    return node(now, { name: `${name}-${String(i + 1).padStart(2, '0')}`, chainId, number,
      address: `http://10.0.${i % 4}.${20 + Math.floor(i / 4)}:8551` });
  });
  Object.assign(nodes[11], { state: 'unreachable', serving: 'unreachable', headAt: ago(now, 5_400),
    note: 'It does not answer: connection refused. Start it, or correct its address.' });
  Object.assign(nodes[25], { state: 'syncing', serving: 'behind', headAt: ago(now, 900), behind: 450,
    blocksPerSecond: 31.5, note: null });
  const names = id => nodes.filter(n => n.chainId === id).map(n => n.name);
  return scene(now, {
    chains: [healthyMainnet(now), healthyBase(now), chain(now, {
      chainId: 130, name: 'unichain', islands: [[unichain - 900_000, unichain]], peers: 5, usablePeers: 5,
      store: { blocks: 900_001, bytes: 21e9, freeBytes: 460e9, daysLeft: 880, keep: null, pruning: null, problem: null },
    })],
    nodes, peers: peers(now),
    incidents: [
      incident(now, { level: 'critical', chainId: nodes[11].chainId, node: nodes[11].name,
        text: 'It does not answer: connection refused.', advice: 'Start it, or correct its address.', began: 5_400 }),
      incident(now, { level: 'notice', code: 'nodeBehind', chainId: nodes[25].chainId, node: nodes[25].name,
        text: 'It catches up: about 12 min left.', began: 800 }),
      incident(now, { node: nodes[3].name, chainId: nodes[3].chainId, text: 'It does not answer: timeout.', began: 50_000,
        ended: 49_000 }),
    ],
    histories: [
      history(now, { nodes: names(10) }),
      history(now, { chainId: 8453, speed: 0.5, nodes: names(8453), bumps: [
        { node: nodes[11].name, from: 5_400, to: 0, lag: p => 5_400 * p }, { node: nodes[25].name, from: 1_000, to: 0,
          lag: climb }, { node: nodes[3].name, from: 50_000, to: 49_000, lag: 700 }] }),
      history(now, { chainId: 130, speed: 1, lag: 1, nodes: names(130) }),
    ],
  });
}

/** A rolling upgrade of 40 nodes: six are done, and the seventh is draining. */
function rollout(now) {
  const all = forty(now);
  const stages = [...Array(6).fill('done'), 'leaving'];
  for (const upgraded of all.nodes.slice(0, 6)) upgraded.version = 'op-reth 2.10.0';
  const nodes = all.nodes.map(({ name, head }, i) => ({ name, head, stage: stages[i] ?? 'waiting' }));
  return { ...all, rollout: { held: true, over: false, note: null, nodes } };
}

/** 400 nodes in a cluster of three silos. A rack with 30 nodes is unreachable. */
function large(now) {
  const all = forty(now, 400);
  all.nodes.forEach((one, i) => { one.silo = `opsync-${i % 3}`; });
  const rack = all.nodes.slice(200, 230);
  for (const one of rack) Object.assign(one, { state: 'unreachable', headAt: ago(now, 200) });
  const incidents = [...all.incidents, ...rack.map(n => incident(now, { level: 'critical', chainId: n.chainId, node: n.name,
    text: 'Node is unreachable: no route to host.', began: 190, cause: 900 }))];
  return { ...all, incidents, verdict: verdict(incidents.filter(i => i.ended === null)) };
}

/** A cluster has lost its database, so most routes fail. */
function database(now) {
  const problem = 'The database is unreachable: connection refused.';
  const silos = [0, 1].map(i => ({ name: `opsync-${i}`, address: `10.0.1.${i + 2}:11111`, state: 'noDatabase', problem }));
  const down = incident(now, { level: 'critical', code: 'databaseUnavailable', chainId: null, text: problem, began: 60 });
  const nodes = fleet(now).map((one, i) => ({ ...one, silo: silos[i % 2].name }));
  return { ...healthy(now), nodes, verdict: { ...verdict([down]), silos }, unavailable: /^v1\/(?!status|nodes)/ };
}

/** Every height is stored, but two blocks belong to a branch that was reorged out. */
function reorging(now) {
  const note = `2 blocks are missing up to block ${mainnet}. No peer has them.`;
  const finalityWait = 'Finality waits for a second trusted source.';
  const islands = [[mainnet - 62, mainnet]];
  return scene(now, { chains: [healthyMainnet(now, { islands, state: 'behind', missing: 2, note, finalityWait })] });
}

/** The whole fleet is unreachable because of a network outage. */
function cut(now) {
  const all = forty(now), text = 'It does not answer: no route to host.';
  for (const node of all.nodes) Object.assign(node, { state: 'unreachable', headAt: ago(now, 200) });
  const incidents = all.nodes.map(n => incident(now, { level: 'critical', chainId: n.chainId, node: n.name, text, began: 190,
    cause: 1 }));
  return { ...all, incidents, verdict: verdict(incidents) };
}

/** A node is down, one has stopped, and one is far behind. */
function down(now) {
  const nodes = fleet(now);
  Object.assign(nodes[0], { state: 'stopped', serving: 'behind', headAt: ago(now, 7_300),
    note: 'It returned INVALID for block 141,199,468. The other nodes continue. Check its log, then resume it.' });
  Object.assign(nodes[1], { state: 'unreachable', serving: 'unreachable', headAt: ago(now, 760),
    note: 'It does not answer: connection refused. Start it, or correct its address.' });
  return scene(now, {
    chains: [healthyMainnet(now), healthyBase(now)], nodes, peers: peers(now),
    incidents: [
      incident(now, { level: 'critical', code: 'nodeStopped', node: 'reth-1',
        text: 'It returned INVALID for block 141,199,468 and receives no more blocks.',
        advice: 'Look at its log, then run: opsync nodes resume reth-1', began: 7_300 }),
      incident(now, { node: 'reth-2', text: 'It does not answer: connection refused.',
        advice: 'Start it, or correct its address.', began: 760 }),
      outage(now),
    ],
    histories: [
      history(now, { nodes: ['reth-1', 'reth-2'], bumps: [
        { node: 'reth-1', from: 7_300, to: 0, lag: p => 7_300 * p }, { node: 'reth-2', from: 34_200, to: 32_400, lag: climb },
          { node: 'reth-2', from: 760, to: 0, lag: 700 }] }),
      history(now, { chainId: 8453, nodes: ['base-1'] }),
    ],
  });
}

/** No peer has a newer block: the chain has halted. */
function silent(now) {
  const lag = 1_690, nodes = fleet(now).slice(0, 2).map(n => ({ ...n, state: 'waiting', headAt: ago(now, lag),
    note: 'It has all that there is; the chain makes no new blocks.' }));
  return scene(now, {
    chains: [healthyMainnet(now, { state: 'caughtUp', lag, note: 'No newer block has arrived; the chain may have halted.' })],
      nodes, peers: peers(now),
    incidents: [incident(now, { level: 'critical', code: 'chainSilent', text: 'No new block has arrived for 28 min.',
      advice: 'The sequencer may have halted: check the status page of the network.', began: lag })],
    histories: [history(now, { nodes: ['reth-1', 'reth-2'], bumps: [
      { from: lag, to: 0, lag: p => lag * p, speed: 0 }, ...nodes.map(n => ({ node: n.name, from: lag, to: 0,
        lag: p => lag * p }))] })],
  });
}

/** The disk is full, and a range stalls for it. */
function full(now) {
  const stall = { code: 'storeStalled',
    text: 'The disk is full: 0 B are free in /var/lib/opsync. Nothing is lost; it continues when there is room.' };
  return scene(now, {
    chains: [healthyMainnet(now, {
      state: 'behind', lag: 940, note: 'Blocks cannot be stored.', newest: mainnet + 470,
      store: { blocks: 2_592_001, bytes: 501e9, freeBytes: 0, daysLeft: 0, keep: null, pruning: null,
        problem: 'The disk is full.' },
    })],
    nodes: fleet(now).slice(0, 2).map(n => ({ ...n, state: 'waiting', headAt: ago(now, 940), behind: 0 })), peers: peers(now),
    ranges: [range(now, { first: mainnet + 1, last: mainnet + 470, stored: 0, quarantined: 470, stall })],
    incidents: [
      incident(now, { level: 'critical', code: 'storeFull', text: 'The disk is full: nothing can be stored.',
        advice: 'Free space on it, or delete old blocks: opsync blocks prune --gateway URL --below N.', began: 940 }),
      incident(now, { code: 'rangeStalled', range: 'x', text: stall.text, began: 930 }),
    ],
    histories: [history(now, { nodes: ['reth-1', 'reth-2'], bumps: [{ from: 940, to: 0, lag: p => 940 * p, speed: 0 }] })],
  });
}

/** Sixteen ranges wait for the same peers. */
function alone(now) {
  const text = `None of its 2 peers can be asked: ${peers(now).slice(0, 2).map(p => `${p.peerId} does not answer`).join('; ')}.`;
  const stall = { code: 'noPeers', text };
  return scene(now, {
    chains: [healthyMainnet(now, { islands: [[mainnet - 9_000, mainnet - 1_600]], newest: mainnet, state: 'behind',
      missing: 1_600, note: `1600 blocks are missing up to block ${mainnet}.`, peers: 2,
      usablePeers: 0, storedAt: ago(now, 3_200) })],
    nodes: fleet(now).slice(0, 2).map(n => ({ ...n, state: 'waiting', headAt: ago(now, 3_200), behind: 1_600 })),
    ranges: Array.from({ length: 16 }, (_, i) =>
      range(now, { first: mainnet - 1_599 + i * 100, last: mainnet - 1_500 + i * 100, stall })),
    peers: peers(now).slice(0, 2).map(p => ({ ...p, connected: false, state: 'does not answer' })),
    incidents: [incident(now, { level: 'critical', code: 'noPeers', text: `Blocks are missing, and no peer is usable. ${text}`,
      began: 300 })],
    histories: [history(now, { nodes: ['reth-1', 'reth-2'] })],
  });
}

/** Gaps large and small, a stalled, a paused and an ended range, a target and a state. */
function gaps(now) {
  const from = mainnet - 3_037, unserved = { code: 'nobodyHasHeight',
    text: 'None of 3 peers has block 141,202,080. Add one that has it.' };
  return scene(now, {
    chains: [chain(now, {
      islands: [[from, from + 518], [mainnet - 518, mainnet]], state: 'behind', missing: 2_000, from,
        note: '2,000 blocks are missing.', peers: 5, usablePeers: 4,
      safe: { number: mainnet - 74, hash: hash(1) },
      sources: [source, { ...source, host: '10.0.0.8:9545', safe: null, problem: 'it has other blocks than most sources' }],
      stateSync: { number: mainnet - 80, hash: hash(8), state: 'running', share: 0.432, itemsPerSecond: 1_234.5, converges: null,
        timeLeft: { lowSeconds: 130, highSeconds: 200, unknown: null }, note: null },
    }), chain(now, {
      chainId: 8453, name: 'base-mainnet', islands: [[base - 9_000_000, base - 4_100_005], [base - 4_100_001, base - 40_000],
        [base - 39_000, base]], from: base - 9_000_000,
    })],
    ranges: [
      range(now, { first: mainnet - 1_518, last: mainnet - 519, stored: 0, cursor: mainnet - 1_038, stall: unserved,
        missing: [mainnet - 1_038], began: 900, postedBy: ['indexer'] }),
      range(now, { first: from + 519, last: mainnet - 1_519, state: 'paused', postedBy: ['indexer'] }),
      range(now, { first: 1_000, last: 2_000, state: 'anchorMismatch', stored: 0, ended: 400, priority: 7,
        stall: { code: 'anchorMismatch', text: 'The peers that answer have another hash at block 2,000.' } }),
      range(now, { first: mainnet - 518, last: mainnet, state: 'complete', stored: 519, began: 9_000, ended: 8_800 }),
    ],
    peers: [...peers(now), peer(now, {
      seed: 9, state: 'banned', connected: false, rejected: 3, score: -61.2, bannedUntil: ago(now, -day),
        agent: 'op-node/v1.19.0',
      ledger: [{ when: ago(now, 700), reason: 'HashMismatch', amount: -20 }, { when: ago(now, 690), reason: 'Banned',
        amount: 0 }],
    })],
    blocked: [{ subject: '198.51.100.0/24', kind: 'subnet', byOperator: true, until: null }],
    incidents: [incident(now, { code: 'rangeStalled', range: 'x', text: unserved.text, began: 880 })],
    histories: [history(now, { hours: 3 }), history(now, { chainId: 8453 })],
    targets: { 10: [{ hash: hash(9), number: mainnet - 74, state: 'running', asked: [], range: null, began: ago(now, 60),
      ended: null, deadline: null, note: null }] },
    states: { 10: [
      { number: mainnet - 80, hash: hash(8), stateRoot: hash(11), state: 'running', share: 0.432, items: 4e6, bytes: 5e8,
        fetchedBytes: 6e8, itemsPerSecond: 1_234.5, bytesPerSecond: 1e5, timeLeft: { lowSeconds: 130, highSeconds: 200,
        unknown: null }, converges: null, sources: 2, began: ago(now, 600), ended: null, followed: false, note: null },
      { number: mainnet - 90_000, hash: hash(12), stateRoot: hash(13), state: 'complete', share: 1, items: 4e6, bytes: 5e8,
        fetchedBytes: 6e8, itemsPerSecond: 0, bytesPerSecond: 0, timeLeft: { lowSeconds: null, highSeconds: null,
        unknown: null }, converges: null, sources: 0, began: null, ended: ago(now, 80_000), followed: false, note: null },
    ] },
  });
}

/** One of two chains cannot be read. */
function unread(now) {
  const problem = 'Chain status is unavailable. See the gateway log for the cause.';
  const lost = { ...healthyBase(now).chain, problem, stored: null, safe: null, finalized: null, unsafe: null, state: null,
    blocks: 0, store: null };
  return scene(now, {
    chains: [healthyMainnet(now), { chain: lost }],
    incidents: [incident(now, { level: 'critical', code: 'unreadable', chainId: 8453,
      text: 'Status is unavailable. See the OpSync log for the cause.',
      began: 60 })],
    histories: [history(now, {})],
  });
}

/** Names as long as they may be, and external texts that look like markup. */
function odd(now) {
  const markup = '<img src=x onerror=alert(1)><b>bold</b> & “quotes”',
    long = 'replica-with-a-very-long-name-in-the-second-data-centre.example-1';
  return scene(now, {
    chains: [healthyMainnet(now, { name: 'a-chain-with-a-name-that-nobody-would-choose-but-somebody-has' })],
    nodes: [
      node(now, { name: long, number: mainnet,
        address: 'https://execution-client-17.internal.eu-central-1.compute.example.com:18551' }),
      node(now, { name: 'x', number: null, lag: null, state: 'refusing', note: `Error: ${markup.repeat(3)}` }),
    ],
    peers: [peer(now, { agent: markup, addresses: [markup] }), peer(now, { seed: 2, state: markup, connected: false })],
    incidents: [
      incident(now, { node: 'x', code: 'nodeRefusing', text: `It refuses: ${markup}`, advice: 'a'.repeat(180), began: 100 }),
      incident(now, { node: long, text: markup, began: 4_000, ended: 3_000 }),
    ],
    histories: [history(now, { nodes: [long, 'x'] })],
  });
}

/** The gateway has read nothing for 42 s. */
function stale(now) {
  const all = { ...first(now), incidents: [], verdict: verdict([]) };
  const ids = { verdict: ['all'], chain: ['10'], range: all.ranges.map(r => r.id), peer: all.peers.map(p => p.peerId),
    node: all.nodes.map(n => n.name) };
  return {
    ...all, problem: 'No silo has responded since 2026-12-01 09:00:00Z. OpSync resumes automatically once a silo is reachable.',
    stale: Object.entries(ids).flatMap(([kind, own]) => own.map(id => ({ kind, id, ageSeconds: 42 }))),
  };
}

/** Three teams: a runaway stream, a follower, a download whose caller has stalled, and a stream of a silent gateway. */
function teams(now) {
  const stream = (digit, given) => ({
    id: `01a2e5be41c${digit}7d4e8f90a1b2c3d4e5f${digit}`, chainId: 10, chain: 'op-mainnet', isDownload: false, to: null,
    gateway: 'opsync-gateway-6d5f7c9b8-x2kqp', next: mainnet + 1, blocksPerSecond: 0, bytesPerSecond: 0, waitsFor: null,
    staleSeconds: null, ...given,
  });
  return {
    ...healthy(now),
    streams: [
      stream(1, { owner: 'wallet', blocksPerSecond: 0.5, bytesPerSecond: 64_000,
        waitsFor: `The unsafe head has not reached block ${mainnet + 1}.` }),
      stream(2, { owner: 'indexer', next: 105_311_040, blocksPerSecond: 1_412, bytesPerSecond: 183e6 }),
      stream(3, { owner: 'analytics', isDownload: true, next: 141_000_310, to: 141_100_000,
        waitsFor: 'The caller has not read the blocks that were sent.' }),
      stream(4, { owner: '', staleSeconds: 12, blocksPerSecond: null, bytesPerSecond: null }),
    ],
  };
}

/** A chain with a gap, whose tip advances twice per second. */
function advancing(now) {
  const tip = mainnet + Math.floor(now / 500) % 1_000_000;
  return scene(now, { advances: true, chains: [chain(now, { islands: [[1, 100], [201, tip]] })] });
}

/** A range of 200 blocks that has stored a quarter of the 7,800 blocks between it and its anchor. */
function linking(now) {
  return scene(now, {
    chains: [chain(now, { islands: [[7_051, 9_000]], state: 'off' })],
    ranges: [range(now, {
      first: 1_001, last: 1_200, visibleToAll: true, postedBy: ['indexer'], blocksPerSecond: 40, bytesPerSecond: 1.2e6,
      stages: { stored: 0, quarantined: 0, requested: 0, missing: 200 },
      toAnchor: { first: 1_201, last: 9_000, stored: 1_950, total: 7_800 },
    })],
  });
}

/** Lists that are longer than the page shows, similar names, IPv6 addresses, and nodes that are paused for one reason. */
function crowd(now) {
  const ip = '2001:db8:85a3:1234:5678:8a2e:3707:7334';
  const times = (length, create) => Array.from({ length }, (_, i) => create(i));
  const nodes = times(3, i => node(now, {
    name: `op-mainnet-replica-zone-${'abc'[i]}-archive-op-reth-0`, number: mainnet, address: `http://[${ip}]:855${i}`,
    state: 'paused', note: `Until 2027-01-09 ${i === 0 ? 10 : 18}:00 UTC.`,
  }));
  const incidents = [
    ...nodes.map(({ name, note }) => incident(now, {
      code: 'nodePaused', level: 'notice', cause: 1, node: name, began: 90,
      text: `The node is paused and receives no blocks. ${note}`, advice: `Resume it with 'opsync nodes resume ${name}'.`,
    })),
    ...times(250, i => incident(now, { node: nodes[0].name, text: 'Timed out.', began: 9_000 + i * 60, ended: 8_970 + i * 60 })),
  ];
  const [, stored] = gaps(now).states[10];
  const entry = { when: ago(now, 60), reason: 'Timeout', amount: -1 };
  return scene(now, {
    chains: [healthyMainnet(now, { sources: [{ ...source, host: `[${ip}]:9545` }] })], nodes, incidents,
    histories: [history(now, { nodes: nodes.map(n => n.name) })],
    ranges: times(20, i => range(now, { first: i * 10, last: i * 10 + 9, state: 'complete', stored: 10, ended: 100 + i })),
    states: { 10: times(10, i => ({ ...stored, number: 1_000 + i, hash: hash(i) })) },
    peers: [
      peer(now, {
        peerId: 'rpc:provider.example', configured: true, agent: '', addresses: [], ledger: times(15, () => entry),
        state: 'fails to serve blocks 100 to 227: the server returned HTTP status 402: "Monthly quota used"',
        advice: 'Check the account at the provider.',
      }),
      ...times(6, i => peer(now, { seed: i + 1, agent: '', addresses: [`/ip6/${ip}/tcp/9222`], bytes: 1e6 * i })),
      ...times(4, i => peer(now, { seed: i + 20, state: 'blocked', connected: false, bannedUntil: '9999-12-31T23:59:59Z' })),
    ],
    blocked: [
      { subject: `${ip}/127`, kind: 'subnet', byOperator: true, until: ago(now, -3_600) },
      { subject: peer(now, { seed: 99 }).peerId, kind: 'peer', byOperator: true, until: null },
    ],
  });
}

export const scenes = {
  advancing, linking, crowd,
  restarted: now => ({ ...gaps(now), rejectsTokens: true, anonymous: 'sync', access: { name: null, scopes: ['read', 'sync'] } }),
  teams,
  stale,
  outage: now => ({ ...stale(now), unavailable: /^v1\// }),
  mute: now => ({ ...first(now), silent: true }),
  wide: now => ({ ...odd(now), verdict: verdict([], `Catching up: ${peers(now)[0].peerId} and ${'n'.repeat(64)}.`) }),
  reader: now => ({ ...gaps(now), nodes: fleet(now), access: { name: 'grafana', scopes: ['read'] } }),
  syncer: now => ({ ...gaps(now), access: { name: 'indexer', scopes: ['read', 'sync'] } }),
  mixed,
  healthy, picture, empty, first, forty, rollout, large, database, reorging, cut, down, silent, full, alone, gaps, unread, odd,
  lost: now => ({ ...healthy(now), lost: true }),
  locked: now => ({ ...scene(now, {}), locked: true }),
  old: now => ({ ...healthy(now), verdict: null, incidents: [] }),
};
