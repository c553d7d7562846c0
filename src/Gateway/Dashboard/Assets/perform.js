// The path of every action: it is sent once, and its result is reported.

import { byId, text } from './dom.js';

const resultShownFor = 15_000;
const running = new Set();
let hideTimer = 0;

// The first click or key press may have turned Pause into Resume, or put another button under the pointer.
for (const type of ['click', 'keydown']) {
  document.addEventListener(type, event => {
    const isRepeated = type === 'click' ? event.detail > 1 : event.repeat && event.key === 'Enter';
    if (!isRepeated || !event.target.closest('[data-needs], dialog button')) return;
    event.preventDefault();
    event.stopPropagation();
  }, { capture: true });
}

function showResult(sentence) {
  clearTimeout(hideTimer);
  text(byId('result'), sentence);
  if (sentence) hideTimer = setTimeout(() => showResult(''), resultShownFor);
}

/**
 * Runs an action, unless one for the same subject is still running. action() returns a sentence that states the result, or
 * nothing if it changed nothing. Errors are passed on.
 */
export async function perform(subject, action) {
  if (running.has(subject)) return;
  running.add(subject);
  try {
    showResult('');
    showResult(await action() ?? '');
  } finally {
    running.delete(subject);
  }
}
