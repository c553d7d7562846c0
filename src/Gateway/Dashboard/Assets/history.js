// The timeline: incidents, reorgs, ended ranges and peer misbehavior.

import { attribute, byId, make } from './dom.js';
import { abbreviateIds, day, hour, moment } from './format.js';
import { buildTimeline } from './incidents.js';
import { ageLabel, shorten } from './row.js';

const shownMax = 40;

/** Returns update(model), which renders only if something changed. */
export function historyView(redraw) {
  const list = byId('past');
  const asOf = ageLabel();
  const few = shorten('past', shownMax, redraw, { command: 'opsync incidents' });
  let drawn = null;
  byId('past-title').after(asOf);
  return model => {
    const age = model.ageOf('incidents') ?? model.ageOf('verdict');
    asOf.show(list, age);
    const timeline = buildTimeline({
      incidents: model.incidents,
      details: [...model.details.values()],
      ranges: model.endedRanges,
      peers: model.peers,
    });
    const all = few(timeline, { unloaded: model.countUnloaded('incidents', model.incidents) });
    const empty = age === Infinity ? 'The history is unavailable.' : 'No incident, reorg or ended range is recorded.';
    const state = JSON.stringify([all, empty, age === null]);
    if (state === drawn) return;
    drawn = state;
    let date = null;
    const items = [];
    for (const one of all) {
      const when = new Date(one.when);
      if (day(when) !== date) items.push(make('li.date', {}, date = day(when)));
      const code = one.code ? [' ', make('code', {}, one.code)] : [];
      const item = make(
        'li',
        {},
        make('time', { dateTime: when.toISOString(), title: moment(when) }, hour(when)),
        make('span.mark', { 'aria-hidden': 'true' }),
        make('span.text', {}, one.who ? make('b', {}, `${one.who} `) : '', abbreviateIds(one.text), ...code),
        make('span.quiet', {}, age !== null && one.length === 'ongoing' ? 'was ongoing' : one.length),
      );
      attribute(item, 'data-tone', one.tone);
      items.push(item);
    }

    list.replaceChildren(...(items.length > 0 ? items : [make('li.quiet', {}, empty)]));
  };
}
