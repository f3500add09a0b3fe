import { advice, stellwerk } from '../../../base/advice.ts';
import { kind } from './declaration.ts';

export const connectionKinds = {
  'router-full': kind<{ readonly app: string }>({
    severity: 'error',
    page: 'app',
    advice: ({ app }) =>
      advice`See who sends the requests: ${stellwerk('logs', app, '--requests')}. If they are wanted, spread the clients over more hosts, or give the hosts more processors and memory. Otherwise restrict them with allow or rate-limit.`,
    manual:
      'in the last 30 s, a router has refused requests because [too many were open](deploy-routing.md#open-requests); it names the app that has the most',
  }),
};
