// The peer table: each peer's status and the data received from it.

import { Keyed, attribute, make, text } from './dom.js';
import { bytes, count, hour, moment, plural, rate, reason, signed } from './format.js';
import { actionButton, ageLabel, chip, tableRow } from './row.js';
import { isUnread, peerName, peerState, peerStatus, describeMisbehavior } from './labels.js';

const columns = ['Peer', 'State', 'Received', 'Activity'];
const entriesShown = 12;

function entryView() {
  const time = make('time');
  const why = make('span');
  const change = make('span.num');
  return {
    root: make('li', {}, time, why, change),
    update(entry) {
      const when = new Date(entry.when);
      attribute(time, 'datetime', entry.when);
      attribute(time, 'title', moment(when));
      text(time, hour(when));
      text(why, reason(entry.reason));
      attribute(change, 'data-tone', entry.amount < 0 ? 'bad' : 'plain');
      text(change, `${entry.amount > 0 ? '+' : ''}${signed(entry.amount)}`);
    },
  };
}

/** act(verb, peer) carries out block, unblock, protect, unprotect and remove. */
export function peerView(act, model) {
  let peer = null;
  const button = label => actionButton('admin', label);
  const forgive = button('Clear cooldown');
  const block = button('Block');
  const protect = button('Protect');
  const remove = button('Remove');
  const row = tableRow(columns, [], [forgive, block, protect, remove], describe);
  const [, state, gave, doing] = row.cells;
  const word = chip();
  const stateMore = make('span.sub');
  const fill = make('div.fill');
  const share = make('div.share', {}, fill);
  const given = make('span');
  const ledger = make('ol.ledger');
  const entries = new Keyed(ledger, entryView);
  const olderEntries = make('p.hint');
  const asOf = ageLabel();
  state.append(word, stateMore, asOf);
  gave.append(given, share);
  const isOut = () => peerStatus(peer) === 'out';
  const isResting = () => peer.restingUntil && Date.parse(peer.restingUntil) > model().now();
  forgive.addEventListener('click', () => act('unblock', peer));   // also clears a cooldown
  block.addEventListener('click', () => act(isOut() ? 'unblock' : 'block', peer));
  protect.addEventListener('click', () => act(peer.protected ? 'unprotect' : 'protect', peer));
  remove.addEventListener('click', () => act('remove', peer));

  function describe({ facts, more }) {
    const ends = [
      [peer.ok, 'answered'],
      [peer.notFound, 'not found'],
      [peer.rateLimited, 'rate limited'],
      [peer.timeouts, 'timed out'],
      [peer.failed, 'failed'],
    ].filter(([n]) => n > 0);
    const became = ends.map(([n, how]) => `${count(n)} ${how}`).join(', ');
    const asked = `${plural(peer.requests, 'request')}${became && ': '}${became}`;
    facts(isUnread(peer) ? [['Id', peer.peerId]] : [
      ['Advice', peer.advice],
      ['Id', peer.peerId],
      ['Address', peer.addresses.join(', ')],
      ['Agent', peer.agent],
      ['Requests', asked],
      ['Misbehavior', describeMisbehavior(peer)],
      ['Score', signed(peer.score)],
      ['Rate limit', peer.rate > 0 && peer.rate < 1e5 ? `up to ${rate(peer.rate)} requests per second` : ''],
      [
        'Flags',
        [peer.configured ? 'defined in the configuration' : '', peer.protected ? 'protected from bans' : '']
          .filter(Boolean)
          .join(', '),
      ],
    ]);
    if (ledger.parentNode !== more) more.append(ledger, olderEntries);
    entries.show(peer.ledger.slice(0, entriesShown).map((entry, place) => ({ ...entry, place })), entry => entry.place);
    const older = peer.ledger.length - entriesShown;
    text(olderEntries, older > 0 ? `and ${plural(older, 'older entry', 'older entries')}` : '');
    forgive.hidden = isOut() || !isResting();
    text(block, isOut() ? 'Unblock' : 'Block');
    text(protect, peer.protected ? 'Unprotect' : 'Protect');
    remove.disabled = peer.configured;
    attribute(remove, 'title', peer.configured ? 'This peer is defined in the configuration. Remove it there.' : null);
  }

  return {
    root: row.root,
    update({ peer: next, most, hadOutage }) {
      peer = next;
      const known = model();
      const [tone, label, below] = peerState(peer, known.now());
      attribute(row.root, 'id', `peer-${peer.peerId}`);
      attribute(row.root, 'data-peer', peer.peerId);
      attribute(row.root, 'data-standing', peerStatus(peer));
      text(row.name, peerName(peer.peerId));
      attribute(row.name, 'title', peer.peerId);
      const silo = known.isCluster && `on ${peer.silo ?? 'an unknown silo'}`;
      text(row.below, [peer.agent || peer.addresses[0], silo].filter(Boolean).join(', '));
      word.show(tone, label);
      const age = isUnread(peer) ? Infinity : known.ageOf('peer', peer.peerId);
      asOf.show(row.root, age);
      text(stateMore, age === null ? below : '');
      text(given, isUnread(peer) ? '–' : `${hadOutage ? 'at least ' : ''}${bytes(peer.bytes)}`);
      share.hidden = hadOutage;   // lower bounds cannot be compared
      fill.style.inlineSize = `${peer.bytes / Math.max(1, most) * 100}%`;
      const isBusy = age === null && peer.inFlight > 0;
      text(doing, describeMisbehavior(peer) || (isBusy ? `${plural(peer.inFlight, 'block')} in flight` : ''));
      attribute(doing, 'data-tone', describeMisbehavior(peer) ? 'bad' : null);
      row.refresh();
    },
  };
}
