// What the current token allows. No DOM access, so that tests can call these functions.

import { listed } from './labels.js';

const changingScopes = ['sync', 'admin'];

/** True if the caller has the scope. A gateway that does not report scopes decides when it gets the request. */
export const isAllowed = (status, scope) => status !== null && (status.access?.scopes.includes(scope) ?? true);

/** Returns the values of data-needs that the caller does not meet. 'any' stands for any scope that allows a change. */
export function missingScopes(status) {
  const missing = changingScopes.filter(scope => !isAllowed(status, scope));
  return missing.length === changingScopes.length ? [...missing, 'any'] : missing;
}

/** Returns the commands for an open range that its owners leave to the caller. Only an administrator needs no ownership. */
export function rangeCommandsOf(status, { postedBy, pausedBy }) {
  if (!status?.access || isAllowed(status, 'admin')) return ['pause', 'resume', 'cancel'];
  if (!postedBy?.includes(status.access.name ?? '')) return [];
  if (pausedBy?.isAdministrator) return postedBy.length > 1 ? ['cancel'] : [];
  return postedBy.length > 1 ? ['resume', 'cancel'] : ['pause', 'resume', 'cancel'];
}

/** Explains why actions that this tab has offered are hidden now; empty if none are. held: the scopes that it has had. */
export function describeLostAccess(held, status, hasToken) {
  const lost = status === null ? [] : changingScopes.filter(scope => held.has(scope) && !isAllowed(status, scope));
  if (lost.length === 0) return '';
  const hidden = `Actions that need the scope ${lost.join(' or ')} are hidden.`;
  if (hasToken) return `This tab's token has changed. ${hidden} Enter another token under Access.`;
  const advice = status.anonymous === 'sync'
    ? 'Each start of OpSync creates a new token: open the link that it printed, or enter the token under Access.'
    : 'Enter a token under Access.';
  return `This tab is no longer signed in. ${hidden} ${advice}`;
}

/** Describes the caller's permissions for the Access dialog. */
export function describeAccess(status, hasToken) {
  if (hasToken) {
    if (!status?.access) return 'A token is in use.';
    const { name, scopes } = status.access;
    return `The token "${name}" is in use, with the ${scopes.length === 1 ? 'scope' : 'scopes'} ${listed(scopes)}.`;
  }

  if (status === null) return 'No token is in use.';
  return {
    all: 'http.openAdmin is set: requests from this machine have full access.',
    sync: 'You can read and post ranges. To administer, open the link that "opsync up" printed, or enter the token from the '
      + 'file that its log names.',
    read: 'Anonymous read access is enabled; changes need a token.',
  }[status.anonymous] ?? 'This gateway needs a token.';
}
