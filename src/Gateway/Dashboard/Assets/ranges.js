// Ranges, syncs to a block and state fetches: their progress and stall reasons.

import { rangeCommandsOf } from './access.js';
import { attribute, make, text } from './dom.js';
import { bytes, abbreviateIds, count, left, moment, percent, plural, rate, short } from './format.js';
import { isCounted, rangeWork } from './range-work.js';
import { actionButton, ageLabel, chip, factList, runbookLink, unfold } from './row.js';
import { upToAnchor } from './scale.js';
import { isEnded, isStalled, nextStepOf, peerName, rangeName, rangeState, stateState, targetState } from './labels.js';

/** act(verb, range) carries out pause, resume and cancel, and the next steps again and peer. */
export function rangeView(act, model) {
  let range = null;
  let age = null;
  let isFirst = false;
  const asOf = ageLabel();
  const word = chip();
  const title = make('span.name');
  const chain = make('span.quiet');
  const speed = make('span.quiet');
  const part = make('b');
  const fill = make('div.fill');
  const bar = make('div.progress', { role: 'progressbar', 'aria-valuemin': '0', 'aria-valuemax': '100' }, fill);
  const pause = actionButton('sync');
  const cancel = actionButton('sync', 'Cancel');
  const again = actionButton('sync', 'Fetch again …');
  const addPeer = actionButton('admin', 'Add a peer');
  const runbook = runbookLink();
  const commandButtons = make('span.commands', {}, pause, cancel, again);
  const steps = make('p.steps', {}, addPeer, runbook);
  const why = make('p.why');
  const work = rangeWork(bar);
  const facts = factList();
  const box = make('div.fold', {}, facts);
  pause.addEventListener('click', () => act(range.state === 'paused' ? 'resume' : 'pause', range));
  cancel.addEventListener('click', () => act('cancel', range));
  again.addEventListener('click', () => act('again', range));
  addPeer.addEventListener('click', () => act('peer', range));
  runbook.show('rangeStalled');
  const button = unfold(box, showDetail, title);

  function showDetail() {
    work.update(range, model(), { isOld: age !== null, isUnfolded: !box.hidden, isFirst });
    if (box.hidden) return;
    const hash = text => short(text, 10, 6);
    const when = time => time && moment(new Date(time));
    facts.show([
      ['Waiting for', range.missing.map(count).join('; ')],
      ['Linked', range.cursor === null || isEnded(range) ? '' : `down to ${count(range.cursor + 1)}`],
      [
        'Hash conflicts',
        range.contradictions
          .map(c => `block ${count(c.number)} must be ${hash(c.expected)}, ${peerName(c.source)} has ${hash(c.found)}`)
          .join('; '),
      ],
      [
        'In progress',
        isEnded(range) || age !== null
          ? ''
          : `${plural(range.inFlight, 'request')} open, ${plural(range.quarantined, 'block')} fetched and not stored yet`,
      ],
      ['Started', when(range.began)],
      ['Ended', when(range.ended)],
      ['Deadline', when(range.deadline)],
      ['Kept until', when(range.readableUntil)],
      ['Priority', String(range.priority)],
      ['Id', range.id],
    ]);
  }

  return {
    root: make(
      'article.range',
      {},
      make('header', {}, button, word, asOf, chain, make('span.grow'), speed, part, commandButtons),
      bar,
      work.summary,
      why,
      steps,
      work.peers,
      box,
    ),
    update(item) {
      ({ range, isFirst } = item);
      const ended = isEnded(range);
      const isUnknown = range.state === 'unknown';
      age = isUnknown ? Infinity : model().ageOf('range', range.id);
      const isMoving = age === null && range.state === 'running' && !isStalled(range);
      asOf.show(this.root, age);
      const whole = upToAnchor(range);
      const done = percent(whole.stored, whole.total);
      const [tone, state, reason] = rangeState(range);
      const sentence = item.isRepeat ? 'Stalled for the same reason.' : abbreviateIds(reason);
      const name = rangeName(range);
      attribute(this.root, 'id', `range-${range.id}`);
      attribute(this.root, 'data-range', range.id);
      attribute(this.root, 'data-tone', tone);
      this.root.classList.toggle('ended', ended);
      word.show(tone, state);
      text(title, name);
      text(chain, model().chains.length > 1 ? model().nameOfChain(range.chainId) : '');
      const remaining = isMoving ? left(range.timeLeft) : null;
      text(
        speed,
        isMoving && range.blocksPerSecond > 0 ? `${rate(range.blocksPerSecond)} blocks/s, ${bytes(range.bytesPerSecond)}/s` : '',
      );
      const total = plural(range.total, 'block');
      if (ended) text(part, range.stored === range.total ? total : `${count(range.stored)} of ${total}`);
      else if (!isCounted(range)) text(part, '');
      else text(part, remaining ? `${remaining} left` : `${done.toFixed(1)} %`);
      text(pause, range.state === 'paused' ? 'Resume' : 'Pause');
      attribute(pause, 'aria-label', `${pause.textContent} range ${name}`);
      attribute(cancel, 'aria-label', `Cancel range ${name}`);
      attribute(again, 'aria-label', `Fetch range ${name} again`);
      const commands = ended || isUnknown ? [] : rangeCommandsOf(model().status, range);
      pause.hidden = !commands.includes(range.state === 'paused' ? 'resume' : 'pause');
      cancel.hidden = !commands.includes('cancel');
      part.hidden = bar.hidden = button.disabled = isUnknown;
      again.hidden = nextStepOf(range) !== 'again';
      addPeer.hidden = nextStepOf(range) !== 'peer';
      steps.hidden = !isStalled(range) || item.isRepeat || age !== null;
      fill.style.inlineSize = `${done}%`;
      attribute(bar, 'aria-valuenow', done);
      attribute(bar, 'aria-label', `Stored of range ${name}`);
      why.hidden = tone === 'good'; // the status label is enough
      const stored = `${count(range.stored)} of ${total}`;
      if (ended || isUnknown) text(why, sentence);
      else if (!isCounted(range)) text(why, `The number of stored blocks is unknown. ${age === null ? sentence : ''}`);
      else text(why, age === null ? `${stored} are stored. ${sentence}` : `${stored} were stored.`);
      showDetail();
    },
  };
}

/** A sync to a block, or the state of one: { kind, chainId, job }. act(verb, item) removes a state. */
export function jobView(act, model) {
  let item = null;
  const word = chip();
  const title = make('span.name');
  const chain = make('span.quiet');
  const why = make('span.why');
  const asOf = ageLabel();
  const remove = actionButton('admin');
  remove.addEventListener('click', () => act(item));
  return {
    root: make('li', {}, title, word, asOf, chain, why, make('span.grow'), remove),
    update(next) {
      item = next;
      const { kind, job, chainId } = item;
      const age = model().ageOf('jobs', chainId) ?? model().ageOf('chain', chainId);
      const [tone, name, more] = kind === 'state' ? stateState(job) : targetState(job);
      const block = job.number === null ? short(job.hash, 10, 6) : `block ${count(job.number)}`;
      attribute(this.root, 'data-job', kind);
      attribute(this.root, 'data-tone', tone);
      word.show(tone, name);
      text(title, kind === 'state' ? `State of ${block}` : `Sync to ${block}`);
      attribute(title, 'title', job.hash);
      text(chain, model().chains.length > 1 ? model().nameOfChain(chainId) : '');
      text(why, age === null ? more : '');
      asOf.show(this.root, age);
      remove.hidden = kind !== 'state';
      text(remove, job.state === 'running' ? 'Cancel' : 'Remove');
      attribute(remove, 'aria-label', `${remove.textContent} the state of ${block}`);
    },
  };
}
