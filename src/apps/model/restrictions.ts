// The options of the router that keep visitors out. They belong to the app, and not to a release.
import type { Release } from './release.ts';
import type { RouterOptions } from './router-options.ts';

/** By the key of the manifest. restrictions.lua has the same list. */
const fields = { 'basic-auth': 'basicAuth', allow: 'allow', login: 'login' } as const;

/** The keys of the manifest that restrict `old`, and that `next` lacks. */
export function removedRestrictions(old: Release, next: Release): readonly string[] {
  return Object.entries(fields).flatMap(([key, field]) => (old.router?.[field] && !next.router?.[field] ? key : []));
}

function restrictionsOf({ basicAuth, allow, login, loginExempt }: RouterOptions = {}): RouterOptions {
  return {
    ...(basicAuth && { basicAuth }),
    ...(allow && { allow }),
    ...(login && { login }),
    ...(loginExempt && { loginExempt }),
  };
}

/** With `keepsOwn`, a kind of restriction that only `release` has stays. */
export function withRestrictionsOf(
  { router: own = {}, ...release }: Release,
  source: Release,
  keepsOwn: boolean,
): Release {
  const { basicAuth: _users, allow: _networks, login: _login, loginExempt: _paths, ...others } = own;
  const { loginExempt: _ownPaths, ...withoutExempt } = own;
  const base = !keepsOwn ? others : source.router?.login ? withoutExempt : own;
  const router = { ...base, ...restrictionsOf(source.router) };
  return Object.keys(router).length === 0 ? release : { ...release, router };
}
