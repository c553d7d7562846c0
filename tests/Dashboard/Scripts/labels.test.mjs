// Dashboard labels for API responses.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Model } from '../../../src/Gateway/Dashboard/Assets/model.js';
import { abbreviateIds } from '../../../src/Gateway/Dashboard/Assets/format.js';
import { buildTimeline, describeHidden, latestOf, namesOf, remedyOf, withStatuses, subjectOf, groupByCause,
  formatIncidentTime } from '../../../src/Gateway/Dashboard/Assets/incidents.js';
import { RateMeter } from '../../../src/Gateway/Dashboard/Assets/rate.js';
import { chainState, headline, describeFacts, nodeState, peerState, summarizePeers, rangeState, describeHeads,
  describeFoldedPeers, targetState, withReasons } from '../../../src/Gateway/Dashboard/Assets/labels.js';
import { ago, chain, incident, node, peer, range, verdict } from '../Scenes/answers.mjs';
import { scenes } from '../Scenes/scenes.mjs';

const now = Date.parse('2026-12-01T09:00:00Z'), live = { state: 'live', wait: 0 };
const chains = names => names.map((name, i) => chain(now, { name, chainId: i + 1 }).chain);

test('The header shows the health status, the highest severity, and how much of the fleet is at the tip', () => {
  const nodes = [node(now, {}), node(now, { name: 'b' })], down = incident(now, { level: 'critical', node: 'b', began: 60 });
  assert.deepEqual(headline({ verdict: verdict([]), nodes, chains: chains(['a']) }, live), { tone: 'good', title: 'Healthy.',
    more: 'All 2 nodes are at the tip. a is live.' });
  nodes[1].state = 'unreachable';
  const summary = headline({ verdict: verdict([down]), nodes, chains: chains(['a', 'b', 'c']) }, live);
  assert.deepEqual(summary, { tone: 'bad', title: 'Unhealthy: 1 problem.',
    more: '1 of 2 nodes is at the tip. a, b and c are live.' });
  assert.equal(headline({ verdict: verdict([{ ...down, level: 'warning' }]), nodes, chains: [] }, live).tone, 'warn');
  assert.equal(headline({ verdict: verdict([{ ...down, level: 'notice' }]), nodes, chains: [] }, live).tone, 'good');
});

test('The header includes the results of observe mode, and an observed node is not labeled as standby', () => {
  const observed = [{ text: 'Observe mode is on for 1 of 1 node.' }];
  assert.equal(headline({ verdict: { ...verdict([]), observed }, nodes: [], chains: [] }, live).more, observed[0].text);
  assert.deepEqual(nodeState({ state: 'standby', driver: 'observe' }), ['good', 'observed']);
});

test('Nodes that are ahead or paused are counted as what they are, and a busy one with a young block is at the tip', () => {
  const states = ['atTip', 'ahead', 'paused', 'syncing', 'waiting'], lags = [2, 0, 90, 3, 90];
  const nodes = states.map((state, i) => node(now, { name: `n${i}`, state, lag: lags[i] }));
  const summary = given => headline({ verdict: verdict([]), nodes: given, chains: [] }, live).more;
  assert.equal(summary(nodes), '2 of 5 nodes are at the tip, 1 is ahead, 1 is paused.');
  assert.equal(summary(nodes.slice(4)), 'The node is not at the tip.');
  assert.equal(summary(nodes.slice(1, 2)), 'The node is ahead.');
  assert.equal(summary([node(now, {}), node(now, { name: 'b', keptAt: '1h' })]), '1 of 2 nodes is at the tip, 1 is kept behind.');
});

test('The status of the other HA instance is shown unless it is unreachable', () => {
  const summary = pair => headline({ verdict: { ...verdict([]), pair }, nodes: [], chains: [] }, live).more;
  const pair = { address: 'http://10.0.0.9:8645', problem: null, verdict: 'Healthy.' };
  assert.equal(summary(pair), 'The other instance at http://10.0.0.9:8645 reports: Healthy.');
  assert.equal(summary({ ...pair, problem: 'connection refused' }), '');   // shown in the problem list
  assert.equal(summary({ ...pair, verdict: null }), '');
});

test('Reported head, executed head, invalid block and unavailable facts are listed separately', () => {
  const at = number => ({ block: { number }, since: '2026-12-01T09:00:00Z', note: null });
  const refused = { ...at(400), note: 'wrong root' };
  const known = describeFacts({ facts: { named: at(400), executed: at(399), refused, untold: null } });
  assert.deepEqual(known.slice(0, 2), [['Reported head', 'block 400'], ['Executed head', 'block 399']]);
  assert.match(known[2][1], /^block 400, wrong root, since /);
  assert.equal(known[3][1], null);
  assert.ok(describeFacts({}).every(([, text]) => !text));   // an older service reports none
});

test('Catching up is neither healthy nor unhealthy', () => {
  const summary = headline({ verdict: verdict([], 'Catching up: 9 blocks.'), nodes: [], chains: [] }, live);
  assert.deepEqual([summary.tone, summary.title], ['busy', 'Catching up: 9 blocks.']);
});

test('Problems with one cause are one incident, regardless of their text', () => {
  const one = (cause, text, given) => incident(now, { cause, text, began: 100, ...given });
  const groups = groupByCause(withStatuses([one(1, 'a'), one(1, 'b'), one(2, 'a'), one(1, 'a', { ended: 50 })], null));
  assert.deepEqual(groups.map(g => g.length), [2, 1, 1]);
});

test('The speed of a chain is that of the last seconds', () => {
  const pace = new RateMeter();
  pace.note(100, 0);
  assert.equal(pace.at(1_000), null);
  for (let s = 2; s <= 60; s += 2) pace.note(100 + s / 2, s * 1_000);
  assert.ok(Math.abs(pace.at(60_000) - 0.5) < 0.06);
  assert.ok(pace.at(70_000) > 0.2);
  assert.equal(pace.at(100_000), 0);
});

test('A service that is unreachable or reports no status is never shown as healthy', () => {
  const nothing = { verdict: null, nodes: [], chains: [] }, well = { ...nothing, verdict: verdict([]) };
  assert.match(headline(nothing, live).title, /health status is unavailable/);
  assert.match(headline(well, { state: 'lost', wait: 3 }).more, /not current\. Retrying in 3 s/);
  assert.equal(headline(nothing, { state: 'lost', wait: 0 }).title, 'The service is unreachable.');
  assert.equal(headline(nothing, { state: 'lost', refusal: 'Too many streams. Close one.' }).title, 'Too many streams.');
  assert.equal(headline(well, { ...live, isSilent: true }).title, 'The gateway sends no updates.');
  assert.deepEqual(headline(well, { ...live, age: 9, problem: 'No silo responds. Wait.' }),
    { tone: 'bad', title: 'No silo responds.', more: 'Wait. Dimmed values are not current.' });
  assert.equal(headline(well, { ...live, problem: 'A range cannot be read.' }).tone, 'warn');
});

test('Disk space is shown only when it is running out', () => {
  const lasting = daysLeft => headline({ verdict: verdict([]), nodes: [], chains: [{ ...chains(['a'])[0],
    store: { daysLeft } }] }, live).more;
  assert.equal(lasting(9.7), 'a is live. The disk will be full in 9 days.');
  assert.equal(lasting(5_000), 'a is live.');
  assert.equal(lasting(null), 'a is live.');
});

test('An item is highlighted only if the health status reports it', () => {
  assert.deepEqual(nodeState({ state: 'waiting' }), ['busy', 'waiting']);
  assert.deepEqual(nodeState({ state: 'waiting' }, { level: 'warning' }), ['warn', 'waiting']);
  assert.deepEqual(nodeState({ state: 'syncing' }, { level: 'notice' }), ['busy', 'syncing']);
  assert.deepEqual(nodeState({ state: 'newState' }), ['plain', 'new state']);
  assert.deepEqual(chainState({ state: 'caughtUp', problem: null }, { level: 'critical', code: 'chainSilent' }), ['bad',
    'stalled']);
});

test('A chain explains unknown and delayed heads', () => {
  const used = { problem: null };
  assert.equal(describeHeads({}, [used]), '');
  assert.equal(describeHeads({}, [used, { problem: 'timed out' }, used]), '1 of 3 trusted sources ignored.');
  assert.equal(describeHeads({ finalityWait: 'Finality waits.' }, [used]), 'Finality waits.');
  assert.match(describeHeads({ state: 'live' }, []), /^No trusted source is configured/);
});

test('A stalled range shows the reason, and an ended range its result', () => {
  const stall = { code: 'x', text: 'No peer has it.' };
  assert.deepEqual(rangeState(range(now, { first: 1, last: 2, stall })), ['warn', 'stalled', 'No peer has it.']);
  assert.deepEqual(rangeState(range(now, { first: 1, last: 2, state: 'complete' })).slice(0, 2), ['good', 'complete']);
  assert.deepEqual(rangeState(range(now, { first: 1, last: 2, state: 'doesNotAttach' })), ['bad', 'does not attach',
    'Ended: does not attach.']);
});

test('A stall reason shared by several ranges is shown once', () => {
  const stall = code => ({ code, text: 'Why.' }), stalled = ['a', 'a', 'b', 'a'].map((code, i) =>
    range(now, { first: i, last: i, stall: stall(code) }));
  const all = withReasons([...stalled, range(now, { first: 9, last: 9 }), range(now, { first: 8, last: 8 })]);
  assert.deepEqual(all.map(item => item.isRepeat), [false, true, false, true, false, false]);
});

test('A banned peer shows when the ban ends', () => {
  assert.deepEqual(peerState(peer(now, { state: 'banned', bannedUntil: ago(now, -7_200) }), now), ['bad', 'banned', 'for 2 h']);
  assert.deepEqual(peerState(peer(now, { state: 'blocked', bannedUntil: '9999-12-31T23:59:59Z' }), now), ['bad', 'blocked',
    'until lifted']);
  assert.deepEqual(peerState(peer(now, { connected: false }), now), ['plain', 'not connected', '']);
});

test('Nodes of the fleet are not counted as peers', () => {
  const all = [peer(now, {}), peer(now, { connected: false }), { ...peer(now, {}), peerId: 'node:a' }];
  assert.equal(summarizePeers(all), '1 of 2 peers usable; 1 node of the fleet');
});

test('The count of folded peers includes the failing and the blocked ones', () => {
  const peers = [{}, { state: 'fails to serve blocks', advice: 'Check it.' }, { state: 'blocked' }].map(one => peer(now, one));
  assert.equal(describeFoldedPeers(peers), '3 more, 1 of them failing, 1 of them banned or blocked');
});

test('Hidden notices are not counted as problems', () => {
  assert.equal(describeHidden(['critical', 'warning', 'notice'].map(level => [{ level }])), '2 more problems and 1 notice');
  assert.equal(describeHidden([]), '');
});

test('Recent events are listed newest first, both ended and open', () => {
  const reorganisations = [{ chain: 'b', sequence: 1, first: 9, at: ago(now, 50) }];
  const details = [chain(now, { name: 'a', chainId: 1 }), chain(now, { name: 'b', chainId: 2, reorganisations })];
  const late = incident(now, { chainId: 2, text: 'Late.', began: 100, ended: 40 });
  const down = incident(now, { chainId: 2, node: 'n', text: 'Down.', began: 30 });
  const ranges = [range(now, { first: 1, last: 2, state: 'complete', ended: 70 }), range(now, { first: 3, last: 4 })];
  const lie = { when: ago(now, 20), reason: 'HashMismatch', amount: -20 };
  const peers = [peer(now, { ledger: [lie, { ...lie, reason: 'Good', amount: 1 }] })];
  const summary = buildTimeline({ incidents: withStatuses([late, down], null), details, ranges, peers });
  assert.deepEqual(summary.map(t => [t.who?.slice(0, 6) ?? null, t.text, t.length]), [
    ['Peer 1', 'sent a wrong block.', ''],
    ['n', 'Down.', 'ongoing'],
    ['b', 'Reorg: blocks from 9 on were replaced.', ''],
    [null, 'Range 1 – 2 ended: complete.', ''],
    ['b', 'Resolved: Late.', 'observed for 60 s'],
  ]);
});

test('A catch-up is listed as an event only after it ends; until then the header shows it', () => {
  const happened = given => buildTimeline({ details: [], ranges: [], peers: [],
    incidents: withStatuses([incident(now, { code: 'nodeCatchingUp', node: 'n', began: 100, ...given })], null) });
  assert.equal(happened({}).length, 0);
  assert.equal(happened({ ended: 40 })[0].length, 'observed for 60 s');
  const catching = withStatuses([incident(now, { code: 'nodeCatchingUp', node: 'n', began: 100 })], null);
  assert.equal(latestOf(catching, 'n'), null);
});

test('An open incident takes precedence over a later one that ended', () => {
  const both = [incident(now, { node: 'n', began: 100, ended: 50 }), incident(now, { node: 'n', began: 500 })];
  const [over, open] = withStatuses(both, verdict([both[1]]));
  assert.equal(latestOf([over, open], 'n'), open);
  assert.equal(latestOf([over], 'n'), over);
  assert.equal(latestOf([over], 'other'), null);
  assert.equal(subjectOf(open, chains(['a'])), 'n');
  assert.equal(subjectOf(incident(now, { chainId: 1, began: 1 }), chains(['a'])), null);
  assert.equal(remedyOf({ code: 'noPeers' }), 'peer');
  assert.equal(remedyOf({ code: 'ofALaterVersion' }), null);
});

test('An incident missing from the health status is shown as ended, though the service has not ended it yet', () => {
  const calm = incident(now, { node: 'n', began: 100 }), [seen] = withStatuses([calm], verdict([]));
  assert.equal(formatIncidentTime(seen, now), 'just resolved');
  assert.equal(formatIncidentTime(withStatuses([calm], verdict([calm]))[0], now), 'for 2 min now');
  assert.equal(formatIncidentTime(withStatuses([{ ...calm, ended: ago(now, 40) }], verdict([]))[0], now), '40 s ago, for 60 s');
  const model = new Model();
  model.verdict = verdict([calm]);
  model.incidents = [calm];
  model.verdict = verdict([]);
  assert.equal(model.incidents[0].status, 'over');
});

test('An outage of several nodes has one length, from the first start to the last end', () => {
  const lost = (name, given) => incident(now, { node: name, text: 'No route.', cause: 1, began: 100, ...given });
  const model = { details: [], ranges: [], peers: [] };
  const [one] = buildTimeline({ ...model,
    incidents: withStatuses([lost('a', { began: 100, ended: 70 }), lost('b', { began: 90, ended: 40 })], null) });
  assert.deepEqual([one.who, one.length], ['a and b', 'observed for 60 s']);
  assert.deepEqual(namesOf([...'abcd'].map(n => lost(n)), []), { names: ['a', 'b', 'c', 'd'], others: 0 });
  assert.deepEqual(namesOf([...'abcde'].map(n => lost(n)), []), { names: ['a', 'b', 'c'], others: 2 });
});

test('The least healthy node is listed first, and the others in numeric order', () => {
  const model = new Model(), scene = scenes.forty(now);
  model.load({ status: { now: new Date(now).toISOString(), verdict: scene.verdict }, details: scene.chains, ranges: [],
    peers: [], nodes: scene.nodes });
  assert.deepEqual(model.nodes.slice(0, 4).map(n => n.name), ['base-12', 'base-26', 'op-01', 'op-03']);
});

test('The age of a node’s newest block increases only if the chain is followed', () => {
  const model = new Model();
  assert.ok(model.lagOf({ headAt: ago(Date.now(), 100), lag: null }) >= 100);
  assert.equal(model.lagOf({ headAt: null, lag: 7 }), 7);
  assert.equal(model.lagOf({ headAt: null, lag: null }), null);
});

test('Events that overtake a response are kept', async () => {
  const model = new Model(), old = node(now, { state: 'starting' });
  let give;
  const taken = model.answer(new Promise(resolve => { give = resolve; }), thing => model.setNode(thing));
  model.receive('node', { ...old, state: 'atTip' });
  give(old);
  await taken;
  assert.equal(model.nodes[0].state, 'atTip');
});

test('A long range that ends after nine newer ones is listed first, and pruning does not change its history', () => {
  const model = new Model();
  const ended = (id, given) => range(now, { id: `10-${id}`, first: id, last: id, state: 'complete', ...given });
  for (let id = 1; id <= 9; id++) model.setRange(ended(id, { ended: 100 - id }));
  model.setRange(ended(0, { ended: 1, stall: { code: 'pruned', text: 'Its blocks were pruned.' } }));
  assert.deepEqual(model.endedRanges.map(r => r.first), [0, 9, 8, 7, 6, 5, 4, 3, 2, 1]);
  const timeline = buildTimeline({ incidents: [], details: [], ranges: model.endedRanges, peers: [] });
  assert.deepEqual([timeline.length, timeline[0].tone, timeline[0].text], [10, 'good', 'Range 0 – 0 ended: complete.']);
});

test('Hashes and peer ids in a sentence are cut short', () => {
  const id = `16Uiu2HAm${'b'.repeat(44)}`, hash = `0x${'a'.repeat(64)}`;
  assert.equal(abbreviateIds(`${id} sent ${hash}.`), '16Ui…bbbbbbbb sent 0xaaaaaaaa…aaaaaa.');
  assert.equal(abbreviateIds('Block 12 at 10.0.0.7:9545.'), 'Block 12 at 10.0.0.7:9545.');
});

test('The history attributes a text to its node if other nodes of the group have different numbers', () => {
  const paused = (name, hour) => incident(now, { node: name, cause: 1, text: `Paused until ${hour}:00.`, began: 100 });
  const textOf = (...group) =>
    buildTimeline({ details: [], ranges: [], peers: [], incidents: withStatuses(group, null) })[0].text;
  assert.equal(textOf(paused('a', 10), paused('b', 18)), 'For a: Paused until 10:00.');
  assert.equal(textOf(paused('a', 10), paused('b', 10)), 'Paused until 10:00.');
});

test('A sync that failed for another reason does not claim that no source has its block', () => {
  const labelOf = note => targetState({ state: 'sourcesFailed', note })[1];
  assert.deepEqual([null, 'Its range was canceled.'].map(labelOf), ['no source has it', 'failed']);
});
