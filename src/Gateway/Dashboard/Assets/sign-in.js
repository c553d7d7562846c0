// Sign-in with the token that a service without credentials generates at each start.

import { call, token } from './gateway.js';

const linkStart = '#token=';

/** True if the page's address has a token. */
export const hasLinkToken = () => location.hash.startsWith(linkStart);

/** Moves the token from the page's address into this tab. Returns false if the service rejects it, and keeps the previous one. */
export async function followLink() {
  const given = location.hash.slice(linkStart.length);
  history.replaceState(null, '', location.pathname + location.search);
  if (!/^[\w-]+$/.test(given)) return false;
  try {
    await call('GET', 'v1/status', undefined, { withToken: given });
  } catch (error) {
    if (error.status === 401) return false;   // other failures say nothing about the token
  }

  token.take(given, false);
  return true;
}

/** Removes a rejected token if the service has no configured one, as after its restart. Returns true if it did. */
export async function dropExpiredToken() {
  const held = token.get();
  if (held === null) return false;
  const status = await call('GET', 'v1/status', undefined, { withToken: null }).catch(() => null);
  if (!['sync', 'all'].includes(status?.anonymous) || token.get() !== held) return false;
  token.forget();
  return true;
}
