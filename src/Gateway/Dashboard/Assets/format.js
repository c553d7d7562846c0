// Formats numbers and times as plain text, never markup.

const whole = new Intl.NumberFormat('en-US', { maximumFractionDigits: 0 });
const clockTime = new Intl.DateTimeFormat('en-GB', { hour: '2-digit', minute: '2-digit', second: '2-digit' });
const fullTime = new Intl.DateTimeFormat('en-GB', { dateStyle: 'medium', timeStyle: 'long' });

export const count = n => whole.format(n);

/** Exactly one decimal below 100, none above. */
export const rate = n => n < 100 ? n.toFixed(1) : whole.format(n);

/** Bytes in decimal units. */
export function bytes(n) {
  const units = ['B', 'kB', 'MB', 'GB', 'TB', 'PB'];
  let i = 0;
  while (n >= 999.5 && i < units.length - 1) {
    n /= 1000;
    i++;
  }
  return `${i > 0 && n < 99.95 ? n.toFixed(1) : whole.format(n)} ${units[i]}`;
}

/** Formats a duration in its two most significant units. */
export function span(seconds) {
  const s = Math.max(0, Math.round(seconds));
  if (s < 60) return `${s} s`;
  if (s < 3600) return `${Math.floor(s / 60)} min ${s % 60} s`;
  if (s < 172800) return `${Math.floor(s / 3600)} h ${Math.floor(s % 3600 / 60)} min`;
  return `${whole.format(Math.floor(s / 86400))} days`;
}

/** Formats a duration in its most significant unit. */
export function about(seconds) {
  const s = Math.max(0, seconds);
  if (s < 99.5) return `${Math.round(s)} s`;
  if (s < 5_970) return `${Math.round(s / 60)} min`;
  if (s < 172_800) return `${Math.round(s / 3_600)} h`;
  return `${whole.format(Math.round(s / 86_400))} days`;
}

const timeUnits = [
  { below: 100, size: 1, unit: 's' },
  { below: 6_000, size: 60, unit: 'min' },
  { below: 172_800, size: 3_600, unit: 'h' },
  { below: Infinity, size: 86_400, unit: 'days' },
];

/** Time left in one unit, such as "2 to 4 min"; null where the service gives no bounds. */
export function left({ lowSeconds: low, highSeconds: high }) {
  if (low === null || high === null) return null;
  const { size, unit } = timeUnits.find(({ below }) => high < below);
  const from = Math.round(low / size);
  const to = Math.ceil(high / size);
  if (from === 0 && to > 0) return `up to ${count(to)} ${unit}`;
  return from === to ? `${count(to)} ${unit}` : `${count(from)} to ${count(to)} ${unit}`;
}

/** With a minus sign as wide as a digit. */
export const signed = n => n.toFixed(1).replace('-', '−');

export function percent(part, all) {
  if (all <= 0) return 0;
  return part === all ? 100 : Math.min(99.9, Math.floor(part / all * 1000) / 10);
}

const shortTime = new Intl.DateTimeFormat('en-GB', { hour: '2-digit', minute: '2-digit' });
const dayName = new Intl.DateTimeFormat('en-GB', { weekday: 'long', day: 'numeric', month: 'long' });

export const hour = date => shortTime.format(date);

export const day = date => dayName.format(date);

export const clock = date => clockTime.format(date);

export const moment = date => fullTime.format(date);

/** Abbreviates an id or a hash to its start and end. */
export const short = (text, head = 6, tail = 6) =>
  text.length <= head + tail + 1 ? text : `${text.slice(0, head)}…${text.slice(-tail)}`;

/** Abbreviates the hashes and peer ids in a sentence. The full values are shown with the item itself. */
export const abbreviateIds = text => text.replace(/0x[0-9a-f]{64}/gi, hash => short(hash, 10, 6))
  .replace(/\b(16Uiu2|12D3Koo)[0-9A-Za-z]{40,}/g, id => short(id, 4, 8));

/** Splits a code such as nobodyHasHeight or NotFound into lowercase words. */
export const words = code => code.replace(/([a-z])([A-Z])/g, '$1 $2').toLowerCase();

/** Returns the human-readable reason of a peer ledger entry. */
export const reason = code =>
  code.replace(
    /^[A-Za-z]+/,
    word =>
      ({
        Good: 'good block',
        NotFound: 'does not have the block',
        RateLimited: 'rate limited the request',
        Timeout: 'timed out',
        Failed: 'request failed',
        Malformed: 'sent a malformed response',
        HashMismatch: 'sent a wrong block',
        Unsupported: 'does not support the protocol',
        OurFault: 'was not at fault',
        NotAsked: 'was not asked',
      })[word] ?? words(word),
  );

export const plural = (n, one, many = one + 's') => `${count(n)} ${n === 1 ? one : many}`;

/** Parses a whole number: 1200, 1,200, 1 200 or 0x4b0. A separator must precede 3 digits, because "1,5" is a fraction. */
export function readNumber(text, what) {
  const given = text.trim();
  const isValid = /^(\d+|[1-9]\d{0,2}([,_'’\s]\d{3})+|0x[0-9a-f]+)$/i.test(given);
  const number = Number(given.replace(/[,_'’\s]/g, ''));
  if (!isValid || !Number.isSafeInteger(number)) {
    throw new Error(`${what} must be a whole number such as 12 or 1,200, not '${given}'.`);
  }

  return number;
}

/** Parses a hash, with or without 0x. */
export function readHash(text) {
  const digits = text.trim().replace(/^0x/i, '');
  if (/…|\.\.\./.test(digits)) throw new Error('This hash is cut short. Copy all of it.');
  if (!/^[0-9a-f]*$/i.test(digits)) {
    throw new Error(`A hash has only the digits 0 to 9 and a to f, not '${digits.match(/[^0-9a-f]/i)[0]}'.`);
  }
  if (digits.length !== 64) throw new Error(`A hash has 64 digits; this one has ${digits.length}.`);
  return `0x${digits.toLowerCase()}`;
}

/** Parses a pasted token. Chats and documents add quotes and invisible characters, which a header cannot carry. */
export function readToken(text) {
  const token = text.replace(/\p{Cf}/gu, '').replace(/^[\s'"`\p{Pi}\p{Pf}„]+|[\s'"`\p{Pi}\p{Pf}]+$/gu, '');
  const [invalid] = token.match(/[^!-~]/u) ?? [];
  if (invalid) throw new Error(`Invalid token: it contains '${invalid}'. Copy it again from where it was created.`);
  if (!token) throw new Error('The token is missing.');
  return token;
}

/** Formats the age of a value that is not current. */
export const asOf = age => age === Infinity ? 'not current' : `as of ${about(age)} ago`;
