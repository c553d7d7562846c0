// Keeps the keyboard focus when rendering moves, hides or removes the focused element.

const isShown = element => element.isConnected && element.getClientRects().length > 0;

/** Returns restore(), which must be called after each rendering. It focuses the same element, or else its row or section. */
export function focusKeeper() {
  let candidates = [];

  document.addEventListener('focusin', ({ target }) => {
    if (target.closest('dialog')) return;
    const row = target.closest('tbody, article')?.querySelector('button.unfold');
    const heading = target.closest('section')?.querySelector('h1, h2');
    candidates = [target, row, heading, document.querySelector('main')].filter(Boolean);
  });

  // A click beside the controls removes the focus on purpose.
  document.addEventListener('pointerdown', ({ target }) => {
    if (!target.closest('dialog')) candidates = [];
  });

  return () => {
    const focused = document.activeElement;
    if (document.querySelector('dialog[open]') || (focused !== document.body && isShown(focused))) return;
    const next = candidates.find(isShown);
    if (next?.matches('h1, h2')) next.tabIndex = -1;
    next?.focus({ preventScroll: true });
  };
}
