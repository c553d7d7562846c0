// A small text beside the pointer that says what a picture shows there.

import { make, text } from './dom.js';

const tip = make('div.tip-box', { 'aria-hidden': 'true', hidden: true });
document.body.append(tip);

/** describe(share) gives the text for a place of the picture, from 0 at its left end to 1; or null. */
export function readout(picture, describe) {
  picture.addEventListener('pointermove', event => {
    const box = picture.getBoundingClientRect(),
      said = describe(Math.min(0.9999, Math.max(0, (event.clientX - box.left) / box.width)));
    tip.hidden = !said;
    if (!said) return;
    text(tip, said);
    const room = document.documentElement.clientWidth - tip.offsetWidth - 4;
    tip.style.insetInlineStart = `${Math.max(4, Math.min(event.clientX - tip.offsetWidth / 2, room))}px`;
    tip.style.insetBlockStart = `${box.top - tip.offsetHeight - 6}px`;
  });
  picture.addEventListener('pointerleave', () => { tip.hidden = true; });
}
