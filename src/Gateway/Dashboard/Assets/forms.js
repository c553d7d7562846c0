// Dialogs: the Add menu, the forms, confirmations, and the token.

import { describeAccess } from './access.js';
import { attribute, byId, make, text } from './dom.js';
import { call, newKey, token } from './gateway.js';
import { formSpecs } from './form-specs.js';
import { readToken } from './format.js';
import { perform } from './perform.js';

for (const box of document.querySelectorAll('dialog')) {
  box.querySelector('.cancel')?.addEventListener('click', () => box.close());

  // A token or a JWT secret must not stay in a closed dialog. The event is late, so the dialog may be open again.
  box.addEventListener('close', () => box.open || box.querySelector('form')?.reset());
}

/** Submits a form. send() closes the dialog when it succeeds; an error is shown in the dialog. */
function onSubmit(form, send) {
  const fault = form.querySelector('.fault');
  const button = form.querySelector('button.primary');
  form.addEventListener('submit', event => {
    event.preventDefault();
    perform(form, async () => {
      attribute(button, 'aria-disabled', 'true');   // a disabled button would lose the focus
      text(fault, '');
      try {
        return await send();
      } catch (error) {
        // The user may have closed the dialog while it waited.
        if (!form.closest('dialog').open) return error.message;
        return text(fault, error.message);
      } finally {
        attribute(button, 'aria-disabled', null);
      }
    });
  });
}

let lastConfirmation = Promise.resolve();

/** Asks for confirmation. Resolves to true if the user agrees. Dialogs open in sequence, so one click confirms only one. */
export function ask(title, what, yes) {
  lastConfirmation = lastConfirmation.then(() => showConfirmation(title, what, yes));
  return lastConfirmation;
}

function showConfirmation(title, what, yes) {
  const box = byId('ask-dialog');
  text(byId('ask-title'), title);
  text(byId('ask-text'), what);
  text(byId('ask-yes'), yes ?? '');
  byId('ask-yes').hidden = !yes;
  text(box.querySelector('button[value=""]'), yes ? 'Go back' : 'Close');
  box.returnValue = '';
  box.showModal();
  return new Promise(resolve => box.addEventListener('close', () => resolve(box.returnValue === 'yes'), { once: true }));
}

function field(given, chains, change) {
  const id = `w-${given.name}`;
  const hint = make('p.hint', { id: `${id}-hint` });
  const options = given.kind === 'chain' ? chains.map(name => [name, name]) : given.options;
  const input = options
    ? make('select', {}, ...options.map(([value, label]) => make('option', { value }, label)))
    : make('input', {
      type: { check: 'checkbox', secret: 'password' }[given.kind] ?? 'text',
      maxLength: given.maxLength ?? 256,
      autocomplete: 'off',
      spellcheck: false,
    });
  Object.assign(input, { id, name: given.name });
  if (given.placeholder) input.placeholder = given.placeholder;
  if (given.kind === 'number') input.inputMode = 'numeric';
  if (given.isFixed) input.readOnly = true;
  if (given.required) attribute(input, 'aria-required', 'true');
  if (given.hint) attribute(input, 'aria-describedby', hint.id);
  input.classList.toggle('mono', Boolean(given.mono));
  input.addEventListener('input', change);
  const label = make('label', { htmlFor: id }, given.label);
  const root = given.kind === 'check' ? make('div.check', {}, input, label) : make('div', {}, label, input, hint);
  return { given, input, root, hint };
}

/** The shared form, rebuilt for each spec. done(name, answer) awaits and returns the response; chains() lists the chains. */
function actionForm({ chains, nodeNames, done }) {
  const form = byId('action-form');
  const place = byId('action-fields');
  const box = byId('action-dialog');
  let spec = null;
  let name = null;
  let fields = [];
  let extra = null;
  let key = '';
  let sent = '';

  const values = () =>
    Object.fromEntries(fields.map(f => [f.given.name, f.given.kind === 'check' ? f.input.checked : f.input.value]));
  function change() {
    const now = values();
    for (const { given, root, hint } of fields) {
      root.hidden = (given.kind === 'chain' && chains().length < 2) || Boolean(given.when && !given.when(now));
      text(hint, given.hint?.(now) ?? '');
    }

    extra.hidden = !fields.some(f => f.given.isExtra && !f.root.hidden);
  }

  onSubmit(form, async () => {
    const empty = fields.find(f => f.given.required && !f.root.hidden && !f.input.value.trim());
    if (empty) {
      empty.input.focus();
      throw new Error(`${empty.given.label} is missing.`);
    }

    // The idempotency key changes only with the content, so a retry after a lost response has no second effect.
    const { path, body } = spec.read(values());
    const content = path + JSON.stringify(body);
    const question = spec.question?.(body, nodeNames());
    if (question && !await ask(`${spec.title}?`, question, spec.verb)) return undefined;
    if (content !== sent) key = newKey();
    sent = content;
    const submitted = fields;
    const { result } = spec;
    const answer = await done(name, call('POST', path, body, { key }), values());
    sent = '';
    if (fields === submitted) box.close();   // otherwise the user has opened another form meanwhile
    return result(answer);
  });

  return (wanted, given = {}) => {
    spec = formSpecs[wanted];
    name = wanted;
    fields = spec.fields.map(f => field(f, chains(), change));
    extra = make('details', {}, make('summary', {}, 'More'), ...fields.filter(f => f.given.isExtra).map(f => f.root));
    place.replaceChildren(...fields.filter(f => !f.given.isExtra).map(f => f.root), extra);
    for (const f of fields) if (given[f.given.name] !== undefined) f.input.value = given[f.given.name];
    extra.open = fields.some(f => f.given.isExtra && given[f.given.name] !== undefined);
    attribute(form, 'data-form', wanted);
    text(byId('action-title'), spec.title);
    text(byId('action-why'), spec.why);
    text(form.querySelector('button.primary'), spec.verb);
    text(form.querySelector('.fault'), '');
    change();
    box.showModal();
    fields.find(f => !f.root.hidden && given[f.given.name] === undefined)?.input.focus();
  };
}

/** A wrong token is not kept. */
async function adopt(form, changed) {
  const given = readToken(form.elements.token.value);
  try {
    await call('GET', 'v1/status', undefined, { withToken: given });
  } catch (error) {
    if (error.code !== 'unavailable') throw error;   // the gateway reports an outage only after it has accepted the token
  }

  token.take(given, form.elements.keep.checked);
  form.closest('dialog')?.close();
  changed();
}

function accessForm(status, changed) {
  const forget = byId('forget');
  const form = byId('token-form');
  onSubmit(form, () => adopt(form, changed));
  forget.addEventListener('click', () => {
    token.signOut();
    byId('token-dialog').close();
    changed();
  });
  byId('locked-form').addEventListener('submit', async event => {
    event.preventDefault();
    try {
      await adopt(event.target, changed);
    } catch (error) {
      text(byId('locked-why'), error.message);
    }
  });
  byId('open-token').addEventListener('click', () => {
    const held = token.get() !== null;
    forget.hidden = !held;
    text(byId('token-state'), describeAccess(status(), held));
    text(form.querySelector('.fault'), '');
    byId('token-dialog').showModal();
  });
}

/** Opens the Access dialog with the reason why a sign-in link failed. */
export function showExpiredLink() {
  byId('open-token').click();
  text(byId('token-form').querySelector('.fault'), 'The link is invalid or has expired. Each start of OpSync prints a new one.');
}

/** Returns open(name, values), which opens a form. hooks: chains(), status(), done(name, answer, values), tokenChanged(). */
export function forms(hooks) {
  const open = actionForm(hooks);
  const menu = byId('add-dialog');
  byId('choices').replaceChildren(...Object.entries(formSpecs).filter(([, spec]) => spec.inMenu).map(([name, spec]) => {
    const button = make('button', { type: 'button' }, make('b', {}, spec.title), make('span.quiet', {}, spec.why));
    attribute(button, 'data-choose', name);
    button.addEventListener('click', () => {
      menu.close();
      open(name);
    });
    return make('li', { 'data-needs': spec.scope }, button);
  }));
  byId('open-add').addEventListener('click', () => menu.showModal());
  for (const button of document.querySelectorAll('[data-add]')) {
    attribute(button, 'data-needs', formSpecs[button.dataset.add].scope);
    button.addEventListener('click', () => open(button.dataset.add));
  }

  accessForm(hooks.status, hooks.tokenChanged);
  return open;
}
