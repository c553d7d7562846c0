// A tooltip that shows a chart's value at the pointer.

import { make, text } from './dom.js';

const tip = make('div.tip-box', { 'aria-hidden': 'true', hidden: true });
document.body.append(tip);

/** describe(share) returns the text for a position in the chart, from 0 (left) to 1 (right), or null. */
export function readout(picture, describe) {
  picture.addEventListener('pointermove', event => {
    const box = picture.getBoundingClientRect();
    const said = describe(Math.min(0.9999, Math.max(0, (event.clientX - box.left) / box.width)));
    tip.hidden = !said;
    if (!said) return;
    text(tip, said);
    const room = document.documentElement.clientWidth - tip.offsetWidth - 4;
    tip.style.insetInlineStart = `${Math.max(4, Math.min(event.clientX - tip.offsetWidth / 2, room))}px`;
    tip.style.insetBlockStart = `${box.top - tip.offsetHeight - 6}px`;
  });
  picture.addEventListener('pointerleave', () => {
    tip.hidden = true;
  });
}
