import type { Command, Option } from 'commander';
import { type CommandName, commandNames, type ProgramName, summaries } from './names.ts';

/** The definition of a command line, from which help, manual pages and completion are generated. */
export async function commandLine(name: CommandName): Promise<Command> {
  const command = await definition(name);
  const { Help } = await import('commander');
  const standard = new Help();
  const optionDescription = (option: Option): string =>
    standard.optionDescription(
      hasPlainDefault(option) ? option : Object.assign(Object.create(option), { defaultValue: undefined }),
    );
  for (const each of allOf(command)) each.configureHelp({ optionDescription });
  return command;
}

/** False if the default is meaningless to users (off, none), or if the description states it in other units. */
function hasPlainDefault({ defaultValue, description }: Option): boolean {
  return (
    defaultValue !== false &&
    !(Array.isArray(defaultValue) && defaultValue.length === 0) &&
    !description.includes('(default: ')
  );
}

/** The command and all its subcommands. */
export function allOf(command: Command): readonly Command[] {
  return [command, ...command.commands.flatMap(allOf)];
}

async function definition(name: CommandName): Promise<Command> {
  switch (name) {
    case 'init':
      return (await import('../apps/init.ts')).initCommand();
    case 'deploy':
      return (await import('../apps/deploy/command.ts')).deployCommand();
    case 'promote':
      return (await import('../apps/deploy/command.ts')).promoteCommand();
    case 'secret':
      return (await import('../apps/deploy/command.ts')).secretCommand();
    case 'rollback':
      return (await import('../apps/commands.ts')).rollbackCommand();
    case 'scale':
      return (await import('../apps/commands.ts')).scaleCommand();
    case 'run':
      return (await import('../cluster/containers/exec-command.ts')).runCommand();
    case 'forward':
      return (await import('../apps/forward/command.ts')).forwardCommand();
    case 'ui':
      return (await import('../remote/ui/command.ts')).uiCommand();
    case 'top':
      return (await import('../apps/commands.ts')).topCommand();
    case 'pause':
      return (await import('../apps/commands.ts')).pauseCommand();
    case 'resume':
      return (await import('../apps/commands.ts')).resumeCommand();
    case 'move':
      return (await import('../apps/commands.ts')).moveCommand();
    case 'volume':
      return (await import('../apps/volume/command.ts')).volumeCommand();
    case 'disk':
      return (await import('../apps/disk/command.ts')).diskCommand();
    case 'remove':
      return (await import('../apps/commands.ts')).removeCommand();
    case 'delegate':
      return (await import('../apps/delegate.ts')).delegateCommand();
    case 'apps':
      return (await import('../apps/lock.ts')).appsCommand();
    case 'connections':
      return (await import('../apps/connections.ts')).connectionsCommand();
    case 'ci':
      return (await import('../apps/ci/command.ts')).ciCommand();
    case 'certificate':
      return (await import('../apps/certificate.ts')).certificateCommand();
    case 'acme':
      return (await import('../apps/acme.ts')).acmeCommand();
    case 'vagga':
      return (await import('../../vagga/built-ins/definition.ts')).vaggaDefinition();
    case 'lithos':
      return (await import('../../lithos/commands/commands.ts')).lithosCommand();
    case 'cantal':
      return cantalDefinition();
    case 'verwalter':
      return verwalterDefinition();
    case 'cantal-agent':
      return (await import('../../agent/cantal-agent-command.ts')).cantalAgentCommand();
    case 'agent':
      return (await import('../../agent/commands.ts')).agentCommand();
    case 'setup':
      return (await import('../host/setup/command.ts')).setupCommand();
    case 'upgrade':
      return (await import('../install/upgrade-command.ts')).upgradeCommand();
    case 'hosts':
      return (await import('../install/hosts-command.ts')).hostsCommand();
    case 'keys':
      return (await import('../install/keys/command.ts')).keysCommand();
    case 'invite':
      return (await import('../cluster/access/invite.ts')).inviteCommand();
    case 'allow':
      return (await import('../cluster/access/allow.ts')).allowCommand();
    case 'sync':
      return (await import('../cluster/sync/command.ts')).syncCommand();
    case 'receive':
      return (await import('../host/ssh/command.ts')).receiveCommand();
    case 'logs':
      return (await import('../cluster/containers/logs.ts')).logsCommand();
    case 'restart':
      return (await import('../cluster/containers/restart-command.ts')).restartCommand();
    case 'exec':
      return (await import('../cluster/containers/exec-command.ts')).execCommand();
    case 'quickstart':
      return (await import('../host/quickstart.ts')).quickstartCommand();
    case 'drain':
      return (await import('../cluster/nodes/drain-command.ts')).drainCommand();
    case 'undrain':
      return (await import('../cluster/nodes/drain-command.ts')).undrainCommand();
    case 'forget':
      return (await import('../cluster/nodes/forget.ts')).forgetCommand();
    case 'link':
      return (await import('../cluster/datacenters/link.ts')).linkCommand();
    case 'backups':
      return (await import('../apps/backups/command.ts')).backupsCommand();
    case 'backup':
      return (await import('../host/backup/backup-command.ts')).backupCommand();
    case 'restore':
      return (await import('../host/backup/restore-command.ts')).restoreCommand();
    case 'doctor':
      return (await import('../host/doctor/command.ts')).doctorCommand();
    case 'pool':
      return (await import('../host/pool/command.ts')).poolCommand();
    case 'status':
      return (await import('../cluster/status/command.ts')).statusCommand();
    case 'notify':
      return (await import('../cluster/alerts/notify.ts')).notifyCommand();
    case 'events':
      return (await import('../cluster/events/command.ts')).eventsCommand();
    case 'alerts':
      return (await import('../cluster/alerts/commands.ts')).alertsCommand();
    case 'silence':
      return (await import('../cluster/alerts/commands.ts')).silenceCommand();
    case 'completion':
      return (await import('./completion/command.ts')).completionCommand();
    default:
      return name satisfies never;
  }
}

/** The remote commands of the parts are added here, because they read the project, which the parts do not know. */
async function verwalterDefinition(): Promise<Command> {
  const { verwalterCommand } = await import('../../verwalter/commands/commands.ts');
  const { addSchedulerCommands } = await import('../cluster/scheduler/commands.ts');
  return addSchedulerCommands(
    verwalterCommand({
      library: async () => (await import('../../apps/policy/library.ts')).appsLibrary,
      simulation: async () => (await import('../../apps/simulate/simulate-app.ts')).appSimulation,
    }),
  );
}

async function cantalDefinition(): Promise<Command> {
  const { cantalCommand } = await import('../../cantal/commands.ts');
  const { topCommand } = await import('../cluster/top/command.ts');
  return cantalCommand().addCommand(topCommand());
}

/** A program with the name by which it is called. */
export async function programLine(name: ProgramName): Promise<Command> {
  if (name === 'stellwerk') return stellwerkLine();
  const command = (await commandLine(name)).name(name);
  // The agent implements the daemon, so the definition of cantal does not contain it.
  if (name === 'cantal') command.addCommand((await commandLine('cantal-agent')).name('agent'));
  return command;
}

async function stellwerkLine(): Promise<Command> {
  const { Command } = await import('commander');
  const { version } = await import('../../base/version.ts');
  const stellwerk = new Command('stellwerk')
    .enablePositionalOptions()
    .description('Orchestration for small and medium Linux clusters')
    .version(version, '-V, --version', 'print the version')
    .helpOption('-h, --help', 'print this help');
  for (const name of commandNames) {
    stellwerk.addCommand((await commandLine(name)).name(name).summary(summaries[name]));
  }
  return stellwerk;
}
