import { advice, command, stellwerk } from '../../../base/advice.ts';
import { kind } from '../model/declaration.ts';

export const connectionKinds = {
  'router-full': kind<{ readonly app: string }>({
    severity: 'error',
    page: 'app',
    advice: ({ app }) =>
      advice`See who sends the requests: ${stellwerk('logs', app, '--requests')}. If they are wanted, spread the clients over more hosts, or give the hosts more processors and memory. Otherwise restrict them with allow or rate-limit.`,
    manual:
      'in the last 30 s, a router has refused requests because [too many were open](deploy-routing.md#open-requests); it names the app that has the most',
  }),
  'tracking-full': kind<{ readonly isRefused: boolean; readonly entries: number }>({
    severity: 'error',
    except: {
      applies: ({ isRefused }) => !isRefused,
      severity: 'warning',
      manual: 'if the supervisor refuses nothing',
    },
    page: 'host',
    advice: ({ isRefused, entries }) =>
      advice`${isRefused ? 'Make the program close or reuse its connections, or enlarge' : 'Enlarge'} the table, as root on that host: ${command('sysctl', `net.netfilter.nf_conntrack_max=${entries}`)}. To keep the setting, put it into a file in /etc/sysctl.d, and the line nf_conntrack into a file in /etc/modules-load.d.`,
    manual:
      'in the last 30 s, 7/8 of the [tracked connections](lithos-apps.md#tracked-connections) of a host were in use',
  }),
  'name-server-down': kind({
    severity: 'warning',
    page: 'host',
    advice: 'Most programs still find the names. The host tries again every 10 s; remove the cause on that host.',
    manual: 'the [name server](lithos-apps.md#dns) of an app does not start, or has ended within 10 s',
  }),
  'source-ports-low': kind({
    severity: 'error',
    page: 'host',
    advice: 'Make the program close or reuse its connections, or spread its instances over more hosts.',
    manual:
      'in the last 30 s, the containers of a host had 3/4 of its [source ports](lithos-apps.md#tracked-connections) for one destination',
  }),
};
