import { kind } from '../../../agent/problems/model/declaration.ts';
import { type Advice, advice, stellwerk } from '../../../base/advice.ts';

export type LoginLack = 'ui' | 'certificate' | 'domain' | 'tls';

const fixes: Readonly<Record<LoginLack, Advice>> = {
  ui: advice`Publish it at a domain of yours: ${stellwerk('ui', 'publish', 'ops.example.com')}`,
  certificate: advice`See why it is missing: ${stellwerk('certificates')}`,
  domain: 'Name a domain in the key "http" of its manifest.',
  tls: advice`Remove that key. If a proxy terminates TLS, trust its address on each router, as in: ${stellwerk('setup', '--trusted-proxy', '10.0.0.2')}`,
};

export const kinds = {
  'login-impossible': kind<{ readonly lack: LoginLack }>({
    severity: 'error',
    // The order of a certificate takes less.
    afterMs: 60_000,
    page: 'app',
    advice: ({ lack }) => fixes[lack],
    manual: 'an app with a [login](login.md#a-login-before-an-app) lacks HTTPS or the published web UI',
  }),
  'login-provider-unreachable': kind({
    severity: 'warning',
    page: 'host',
    advice: advice`Check the provider, and the way from this host to it. Tokens and ${stellwerk('ui', 'link')} still work. This problem ends with the next login on this host, or after an hour.`,
    manual: 'a host could not reach the [provider](login.md#a-provider) for its last login, within the last hour',
  }),
};
