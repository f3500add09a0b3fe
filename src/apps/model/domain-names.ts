// The names and paths that may appear in the configuration of nginx. None of their characters has a meaning there.

const labelPattern = /^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/;
const segmentPattern = /^(?!\.\.?$)[\w.~@+,=:-]+$/;
/** Older versions of nginx store the length of a location in one byte. */
const longestPath = 200;
const reservedPaths = ['/.well-known/acme-challenge', '/.well-known/stellwerk'];

/** The site that answers for all names. */
export const anyDomain = '_';

/** A DNS name in lower case. It may begin with `*.`. */
export function isDomain(text: string): boolean {
  const labels = text.replace(/^\*\./, '').split('.');
  return text.length <= 253 && labels.every((label) => labelPattern.test(label));
}

/** Excludes single labels and IP addresses, which no DNS provider serves. */
export function isPublicName(text: string): boolean {
  return isDomain(text) && /\.[a-z][^.]*$/.test(text);
}

/** `/`, or a prefix without a final slash that the router does not use itself. */
export function isSitePath(text: string): boolean {
  if (text === '/') return true;
  const segments = text.split('/').slice(1);
  return (
    text.startsWith('/') &&
    text.length <= longestPath &&
    segments.every((segment) => segmentPattern.test(segment)) &&
    !reservedPaths.some((reserved) => `${text}/`.startsWith(`${reserved}/`))
  );
}

/** The wildcards that match a domain in nginx, longest first. A certificate matches only by the first. */
export function wildcardsOf(domain: string): readonly string[] {
  const labels = domain.split('.');
  return labels.slice(1).map((_, index) => ['*', ...labels.slice(index + 1)].join('.'));
}
