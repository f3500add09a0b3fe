import { expect, it } from 'vitest';
import { isStillAdmitted } from '../../../src/features/access/sessions/app-connections.ts';
import { noSessionRules } from '../../../src/http/access/browser-sessions.ts';
import type { KeptToken } from '../../../src/http/access/token.ts';

const ann: KeptToken = { name: 'ann', role: 'view', schedulerRoles: null, digest: 'a' };
const admission = { connection: '443 192.0.2.1 50000', app: 'shop', name: 'ann', digest: 'a', sinceMs: 1_000 };

it.each<[string, readonly KeptToken[], boolean]>([
  ['nothing has changed', [ann], true],
  ['the person has got more rights', [{ ...ann, role: 'admin' }], true],
  ['the person is removed', [], false],
  ['the token is replaced', [{ ...ann, digest: 'b' }], false],
  ['the app is hidden', [{ ...ann, sees: ['blog'] }], false],
  ['the access has expired', [{ ...ann, expires: 4_000 }], false],
  ['the session of the provider is over', [{ ...ann, sessionMs: 3_000 }], false],
])('judges an open connection if %s', (_, tokens, expected) => {
  expect(isStillAdmitted(admission, tokens, noSessionRules, 5_000)).toBe(expected);
});
