import { type Advice, advice, command, stellwerk } from '../../../base/advice.ts';
import { nginxSandbox } from '../../../lithos/daemons/api.ts';
import { type Declaration, kind } from '../model/declaration.ts';

function frozen(program: string, log: Advice, explains: readonly string[]): Declaration<undefined> {
  return kind({
    severity: 'error',
    isOutage: true,
    page: 'host',
    causes: { explains },
    advice: advice`Nothing has to be done unless it happens again. Then find what stops it, and read its log there: ${log}`,
    manual: `in the last 2 minutes, the supervisor has restarted ${program} because it was [frozen](operations.md#frozen-daemons)`,
  });
}

export const daemonKinds = {
  'router-frozen': frozen('nginx', stellwerk('logs', nginxSandbox), ['router', 'app-errors', 'app-slow']),
  'tunnel-frozen': frozen('wireguard-go', command('journalctl', '-u', 'stellwerk-tunnel'), [
    'path-blocked',
    'app-errors',
    'app-slow',
  ]),
  'keeper-frozen': frozen('the keeper', command('journalctl', '-u', 'stellwerk-keeper'), ['copy-behind']),
};
