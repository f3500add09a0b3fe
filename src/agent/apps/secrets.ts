import { appNamePattern } from '../../deploy/names.ts';
import { json, problem, type Route } from '../../http/route.ts';
import { refusalFor } from '../../http/token.ts';
import { isObject } from '../../verwalter/canonical.ts';
import type { RecordStore } from '../records/store.ts';

/** Shared records `app-secrets/APP:NAME` = `{sealed, at, by}`. The next release copies them. */
const kind = 'app-secrets';
const path = '/v1/apps/:app/secrets';
/** All secrets of an app must fit into one request together with its release. */
const mostBytes = 40 * 1024;

export function secretRoutes(
  records: Pick<RecordStore, 'all' | 'set'>,
  publicKey: () => string | null,
  nowMs: () => number,
): readonly Route[] {
  function secretsOf(app: string): Readonly<Record<string, unknown>> {
    const own = [...records.all(kind)].filter(([key]) => key.startsWith(`${app}:`));
    return Object.fromEntries(own.map(([key, value]) => [key.slice(app.length + 1), value]));
  }
  return [
    {
      method: 'GET',
      path,
      access: 'read',
      summary: 'the sealed secrets of an app, and the key that seals them',
      handle: ({ params: { app = '' } }) => json({ publicKey: publicKey(), secrets: secretsOf(app) }),
    },
    {
      method: 'POST',
      path,
      access: 'act',
      byRole: true,
      summary: '{name, sealed} → stores a secret for the next release; sealed: null removes it',
      async handle({ params: { app = '' }, body, grant, principal }) {
        const refusal = refusalFor(grant, app);
        if (refusal !== null) return problem(403, refusal);
        if (!appNamePattern.test(app)) return problem(400, `${app} cannot be the name of an app`);
        const { name, sealed } = isObject(body) ? body : {};
        if (typeof name !== 'string' || !/^[A-Za-z_]\w{0,89}$/.test(name))
          return problem(400, 'name: expected the name of an environment variable');
        if (sealed !== null && (typeof sealed !== 'string' || !sealed.startsWith('v2:')))
          return problem(400, 'sealed: expected a sealed value or null');
        const value = sealed === null ? null : { sealed, at: nowMs(), by: principal };
        if (JSON.stringify({ ...secretsOf(app), [name]: value }).length > mostBytes) {
          return problem(413, `the sealed secrets of an app may have at most ${mostBytes / 1024} KiB`);
        }
        return json({ untold: await records.set(`${kind}/${app}:${name}`, value) });
      },
    },
  ];
}
