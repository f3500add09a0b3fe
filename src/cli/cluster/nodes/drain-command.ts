import { Command, Option } from 'commander';
import { withNotes } from '../../../base/command-notes.ts';
import { nameOf } from '../../program/noun.ts';
import { type WaitOptions, withWaiting } from '../../remote/options.ts';
import { onCluster } from '../../remote/session.ts';
import { planDrain } from './check/command.ts';
import { type DrainOptions, drain, undrain } from './drain.ts';

export function drainCommand(): Command {
  const command: Command = withWaiting(
    new Command('drain')
      .description('Give a host no more work, and wait until its containers run elsewhere')
      .argument('<host>', 'host name')
      .option('--reason <text>', 'why; shown to others')
      .addOption(new Option('--for-reboot', 'mark the drain as that of "hosts reboot"').hideHelp())
      .addOption(new Option('--leaving-boot <id>', 'with --for-reboot: only the end of this boot is left').hideHelp())
      .option(
        '--stop-rest',
        'stop the instances of apps that cannot leave, or have not by the deadline, until "stellwerk hosts undrain"',
        false,
      )
      .option('--keep-volumes', 'leave processes with volumes on the host instead of moving their data', false)
      .addOption(
        new Option('--keep-files', 'leave instances with data outside their volumes on the host')
          .default(false)
          .conflicts(['stopRest', 'yes']),
      )
      .option('-y, --yes', 'do not ask before files that look like data are discarded', false)
      .option('--dry-run, --plan', 'show what would move, stop and stay, and change nothing', false),
  ).action((node: string, options: DrainOptions & { readonly plan: boolean }) =>
    onCluster(nameOf(command), options, (session) => (options.plan ? planDrain : drain)(session, node, options)),
  );
  return withNotes(command, {
    text: [
      'An instance of an app stops when its successor is ready. A process with a volume moves with its data, and is stopped while the last changes are sent. Without a pool on both hosts, it is stopped for the whole transfer. The router of the host continues to forward requests.',
      'The cluster continues the drain without this command; see "stellwerk operations". The same command follows it again, and one with other options replaces it.',
      'A floating address leaves the host first. With "stellwerk ingress dns", the command also waits until the host has left DNS and the TTL has passed.',
      'A move waits for the jobs and runs that have its volume, and stops them at the deadline. Other runs are stopped only by --stop-rest.',
      'With --plan, the leader runs its scheduler on a copy of the present input. The exit status is the one that the drain would have, or 4 if a part of the answer is unknown.',
      'Your own scheduler moves the work in its next run, if it takes its hosts from the module stellwerk/nodes or looks at input.drained. The host stays drained after the deadline and after a restart, until "stellwerk hosts undrain".',
    ],
    exitStatus: [
      ['0', 'no container except the router is left on the host'],
      ['1', 'the agent refused it, or somebody has cancelled the drain or undrained the host'],
      ['3', 'no agent or no leader answered'],
      [
        '4',
        'the host gets no more work, but containers are still there, an address or DNS still points there, or a majority has not confirmed it',
      ],
    ],
    examples: [
      ['stellwerk hosts drain web2 --plan', 'See whether the work of web2 fits on the other hosts.'],
      ['stellwerk hosts drain web2 --reason "kernel update"', 'Empty web2 before it is restarted.'],
    ],
  });
}

export function undrainCommand(): Command {
  const command: Command = withWaiting(
    new Command('undrain').description('Give a drained host work again').argument('<host>', 'its name'),
  ).action((node: string, options: WaitOptions) =>
    onCluster(nameOf(command), options, (session) => undrain(session, node, options)),
  );
  return withNotes(command, {
    exitStatus: [
      ['0', 'done'],
      ['1', 'the agent refused it'],
      ['3', 'no agent answered'],
      ['4', 'the host gets work, but an instance of an app is not ready there, or a majority has not confirmed it'],
    ],
  });
}
