import { splitSuffix } from './answers/format.ts';
import type { Format } from './answers/format-name.ts';
import type { Route } from './route.ts';

export type Match =
  | {
      readonly kind: 'route';
      readonly route: Route;
      readonly params: Readonly<Record<string, string>>;
      /** The format that the suffix selects; null: there was no suffix. */
      readonly format: Format | null;
    }
  /** The path exists without its suffix, but the suffix is not a known format. */
  | { readonly kind: 'format' }
  /** The path exists, but not with this method. */
  | { readonly kind: 'method'; readonly allow: readonly string[] }
  | { readonly kind: 'none' };

export interface Router {
  match(method: string, path: string): Match;
}

interface Compiled {
  readonly route: Route;
  readonly segments: readonly string[];
}

/**
 * Finds routes by path. A segment `:name` matches any non-empty segment, percent-decoded; literal segments take
 * precedence. A last segment `*name` matches one or more remaining segments if no other route does. A path with the
 * suffix of a format selects the same route as without it, unless a route has exactly that path or matches the rest
 * literally. Throws if two routes match the same requests, which is a programming error.
 */
export function router(routes: readonly Route[]): Router {
  const compiled = routes.map((route): Compiled => ({ route, segments: split(route.path) }));
  const seen = new Map<string, Route>();
  for (const { route, segments } of compiled) {
    const shape = `${route.method} /${segments.map((segment) => (isLiteral(segment) ? segment : segment[0])).join('/')}`;
    if (seen.has(shape)) throw new Error(`stellwerk: two routes for ${shape}`);
    seen.set(shape, route);
  }
  // At the first difference between two paths, literal segments come before parameters.
  // localeCompare() would load the collation tables of ICU.
  const ordered = compiled.toSorted((a, b) => Number(rank(a) > rank(b)) - Number(rank(a) < rank(b)));

  const find = (method: string, path: string, format: Format | null): Match => {
    const segments = split(path);
    const allow = new Set<string>();
    for (const candidate of ordered) {
      if (format !== null && takesRest(candidate.segments)) continue;
      const params = bind(candidate.segments, segments);
      if (params === null) continue;
      if (candidate.route.method === method) return { kind: 'route', route: candidate.route, params, format };
      allow.add(candidate.route.method);
    }
    return allow.size > 0 ? { kind: 'method', allow: [...allow] } : { kind: 'none' };
  };

  /** Filled at the first request for a path, because finding all of them would delay the start. */
  const exact = new Map(routes.map(({ path }): [string, Partial<Record<'GET' | 'POST', Match>>] => [path, {}]));

  return {
    match(method, path) {
      // HEAD is GET without the body (RFC 9110, section 9.3.2).
      const asked = method === 'HEAD' ? 'GET' : method;
      // An exact match takes precedence over a match without the suffix.
      const named = exact.get(path);
      if (named !== undefined) {
        if (asked !== 'GET' && asked !== 'POST') return find(asked, path, null);
        named[asked] ??= find(asked, path, null);
        return named[asked];
      }
      const suffixed = splitSuffix(path);
      if (suffixed === null) return find(asked, path, null);
      if (suffixed.format !== null) {
        const bare = find(asked, suffixed.path, suffixed.format);
        if (bare.kind !== 'none') return bare;
      }
      const whole = find(asked, path, null);
      if (whole.kind !== 'none' || suffixed.format !== null) return whole;
      return find(asked, suffixed.path, null).kind === 'none' ? whole : { kind: 'format' };
    },
  };
}

function split(path: string): readonly string[] {
  return path.replace(/^\//, '').split('/');
}

function rank(compiled: Compiled): string {
  return compiled.segments.map((segment) => (isLiteral(segment) ? '0' : segment.startsWith(':') ? '1' : '2')).join('');
}

function isLiteral(segment: string): boolean {
  return segment[0] !== ':' && segment[0] !== '*';
}
function takesRest(segments: readonly string[]): boolean {
  return segments.at(-1)?.startsWith('*') === true;
}

function bind(pattern: readonly string[], segments: readonly string[]): Record<string, string> | null {
  if (takesRest(pattern)) {
    const rest = segments.slice(pattern.length - 1).map(decode);
    // Decoded segments must not contain separators or dots that would change the meaning of the joined path.
    const odd = (segment: string | null): boolean => segment === null || /^\.{0,2}$|\//.test(segment);
    if (rest.length === 0 || rest.some(odd)) return null;
    const params = bind(pattern.slice(0, -1), segments.slice(0, pattern.length - 1));
    return params === null ? null : { ...params, [(pattern.at(-1) ?? '').slice(1)]: rest.join('/') };
  }
  if (pattern.length !== segments.length) return null;
  const params: Record<string, string> = {};
  for (const [index, expected] of pattern.entries()) {
    const segment = segments[index] ?? '';
    if (isLiteral(expected)) {
      if (expected !== segment) return null;
      continue;
    }
    const decoded = decode(segment);
    if (decoded === null || decoded === '') return null;
    params[expected.slice(1)] = decoded;
  }
  return params;
}

function decode(segment: string): string | null {
  try {
    return decodeURIComponent(segment);
  } catch {
    return null;
  }
}
