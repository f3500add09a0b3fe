import { Command, InvalidArgumentError, Option } from 'commander';
import { withNotes } from '../../base/command-notes.ts';
import { version } from '../../base/version.ts';
import { type LogLevel, logLevels } from '../config/master-config.ts';

const usualMaster = '/etc/lithos/master.yaml';
const usageError = 2;

function levelOption(): Option {
  return new Option('--log-level <level>', 'log level, instead of that of the configs').choices([...logLevels]);
}

/** `lithos …`. Each command imports its modules on demand, which keeps the help fast. */
export function lithosCommand(): Command {
  const command = new Command('lithos')
    .description('Run and manage the production containers of this host')
    .version(version, '-V, --version', 'print the version');
  // In `cmd`, all arguments after NAME go to the command, even if they look like options.
  command.enablePositionalOptions();
  for (const add of [tree, knot, check, cmd, switchTo, startWaiting, ps, clean, crypt, image, mkdev]) add(command);
  return withNotes(command, {
    exitStatus: [
      ['0', 'success'],
      ['1', 'the command found a problem or could not finish'],
      ['2', 'wrong options'],
    ],
    examples: [
      ['lithos ps', 'List what runs on this host.'],
      ['lithos switch shop new-processes.yaml', 'Check a new process config of the sandbox "shop" and apply it.'],
    ],
    files: [
      [usualMaster, 'master config'],
      ['/etc/lithos/sandboxes/NAME.yaml', 'sandboxes: what their containers may do'],
      ['/etc/lithos/processes/NAME.yaml', 'processes of each sandbox'],
      ['/run/lithos/', 'state of the running containers'],
      ['/var/log/lithos/', 'logs'],
    ],
    seeAlso: ['verwalter(1)'],
  });
}

function tree(lithos: Command): void {
  const command = lithos
    .command('tree')
    .description('run the supervisor of all containers')
    .option('-C, --config <file>', 'master config', usualMaster)
    .option('--log-stderr', 'log to standard error instead of the log file', false)
    .addOption(levelOption())
    .action(async (options: { config: string; logStderr: boolean; logLevel?: LogLevel }) => {
      const { runTree } = await import('../tree/tree.ts');
      // Exit at once: a closed socket may still hold the event loop.
      process.exit(await runTree({ ...options, logLevel: options.logLevel ?? null }));
    });
  withNotes(command, {
    text: [
      'SIGTERM stops the supervisor and all containers. SIGHUP restarts the supervisor in place, SIGUSR1 reopens the log files, and SIGUSR2 stops the supervisor but leaves the containers running.',
    ],
  });
}

function knot(lithos: Command): void {
  lithos
    .command('knot')
    .description('run one container in the foreground, as the supervisor would run it; for debugging')
    .requiredOption('--name <name>', 'SANDBOX/PROCESS.N, or SANDBOX/cmd.NAME.PID')
    .option('--master <file>', 'master config', usualMaster)
    .requiredOption('--config <json>', 'the instance as JSON, as in instance.json of its state folder')
    .option('--log-stderr', 'log to standard error instead of the log of the sandbox', false)
    .addOption(levelOption())
    .argument('[args...]', 'appended to the arguments of a Command')
    .action(
      async (
        args: string[],
        options: { name: string; master: string; config: string; logStderr: boolean; logLevel?: LogLevel },
      ) => {
        const { runOneKnot } = await import('./foreground.ts');
        process.exit(await runOneKnot({ ...options, arguments: args, logLevel: options.logLevel ?? null }));
      },
    );
}

function check(lithos: Command): void {
  lithos
    .command('check')
    .description(
      'check all configs of this host, or a process config before it is installed; exit status 1 if any is invalid',
    )
    .option('-C, --config <file>', 'master config', usualMaster)
    .option('--alternate-config <file>', 'check FILE as the process config of --sandbox')
    .option('--sandbox <name>', 'sandbox of --alternate-config')
    .addOption(new Option('--sandbox-name <name>').hideHelp())
    .addOption(new Option('-T, --tree <name>').hideHelp())
    .addOption(new Option('--subtree-name <name>').hideHelp())
    .option(
      '--check-container <file...>',
      'check only these container configs; needs neither a master config nor images',
    )
    .option('-v, --verbose', 'print what was checked', false)
    .action(async (options: CheckOptions) => {
      process.exitCode = await runCheck(options);
    });
}

function cmd(lithos: Command): void {
  lithos
    .command('cmd')
    .description(
      'run a process of kind Command in the foreground; the exit status is that of the process, or 128 + N if signal N ended it',
    )
    .argument('<SANDBOX>')
    .argument('<NAME>')
    .argument('[args...]', 'appended to the arguments of the container config')
    .option('--master <file>', 'master config', usualMaster)
    .option('--log-stderr', 'log to standard error instead of the log of the sandbox', false)
    .addOption(levelOption())
    .passThroughOptions()
    .action(
      async (
        sandbox: string,
        name: string,
        args: string[],
        options: { master: string; logStderr: boolean; logLevel?: LogLevel },
      ) => {
        const { runCommand } = await import('./foreground.ts');
        const logLevel = options.logLevel ?? null;
        process.exit(await runCommand({ ...options, sandbox, name, arguments: args, logLevel }));
      },
    );
}

function switchTo(lithos: Command): void {
  lithos
    .command('switch')
    .description('check NEWFILE, install it as the process config of a sandbox, and let the supervisor apply it')
    .argument('<SANDBOX>')
    .argument('<NEWFILE>')
    .option('--master <file>', 'master config', usualMaster)
    .option('--dry-run, --plan', 'only print which instances would be started, stopped or replaced', false)
    .option('-v, --verbose', 'print the name of every instance that changes', false)
    .action(async (sandbox: string, file: string, options: { master: string; plan: boolean; verbose: boolean }) => {
      const { switchConfig } = await import('./switch.ts');
      process.exitCode = await switchConfig({ sandbox, file, ...options });
    });
}

function startWaiting(lithos: Command): void {
  const command = lithos
    .command('start-waiting')
    .description('start the containers that wait for a current schedule after a boot')
    .option('-C, --config <file>', 'master config', usualMaster)
    .action(async ({ config }: { config: string }) => {
      process.exitCode = await (await import('./start-waiting.ts')).startWaiting(config);
    });
  withNotes(command, {
    text: [
      'First make sure that their volumes have not continued on another host. Otherwise there are two writers, and the writes on this host become diverged data.',
    ],
  });
}

function ps(lithos: Command): void {
  lithos
    .command('ps')
    .description('list the running sandboxes, processes and instances')
    .option('-C, --config <file>', 'list only the containers of this master config')
    .option('--json', 'print one JSON document', false)
    .option('--status', 'print the status of the supervisor as JSON', false)
    .option('--monitor', 'print a table that is updated every second', false)
    .addOption(new Option('--no-color', 'do not use colours').conflicts('forceColor'))
    .option('--force-color', 'use colours even if the output is not a terminal', false)
    .action(
      async (options: {
        config?: string;
        json: boolean;
        status: boolean;
        monitor: boolean;
        color: boolean;
        forceColor: boolean;
      }) => {
        const { printProcesses } = await import('../ps/ps.ts');
        const color = options.forceColor ? 'always' : options.color ? 'auto' : 'never';
        const { json, status, monitor } = options;
        process.exitCode = await printProcesses({ config: options.config ?? null, json, status, monitor, color });
      },
    );
}

function count(text: string): number {
  if (!/^\d{1,9}$/.test(text)) throw new InvalidArgumentError('expected a whole number');
  return Number(text);
}

function clean(lithos: Command): void {
  lithos
    .command('clean')
    .description(
      'list or delete images that no config uses; exit status 1 if the used images cannot be determined, 2 if an image cannot be deleted',
    )
    .option('-C, --config <file>', 'master config', usualMaster)
    .addOption(new Option('--used', 'list the images in use (default)').conflicts(['unused', 'deleteUnused']))
    .addOption(new Option('--unused', 'list the unused images').conflicts('deleteUnused'))
    .option('--delete-unused', 'delete the unused images')
    .option('--keep-recent <duration>', 'keep images younger than this, such as 7d, 12h or 30m', '0s')
    .option('-D, --history-days <n>', 'images configured during the last N days count as used', count)
    .option(
      '--versions-min, --vmin <n>',
      'at least this many versions of a process count as used, regardless of their age',
      count,
      0,
    )
    .option('--versions-max, --vmax <n>', 'at most this many versions of a process count as used', count, 1000)
    .option('--clean-logs', 'delete rotated config logs older than --history-days', false)
    .option('-v, --verbose', 'print the reason for each image', false)
    .action(async (options: CleanOptions) => {
      const module = await import('../clean/clean.ts');
      const { parseDuration } = await import('../../config/duration.ts');
      const keep = parseDuration(options.keepRecent);
      if ('problem' in keep) {
        process.stderr.write(`lithos clean: --keep-recent: ${keep.problem}\n`);
        process.exitCode = usageError;
        return;
      }
      process.exitCode = await module.clean({
        config: options.config,
        mode: options.deleteUnused === true ? 'delete-unused' : options.unused === true ? 'unused' : 'used',
        keepRecentMs: keep.ms,
        historyDays: options.historyDays ?? null,
        versionsMin: options.vmin,
        versionsMax: options.vmax,
        cleanLogs: options.cleanLogs,
        verbose: options.verbose,
      });
    });
}

interface CleanOptions {
  readonly config: string;
  readonly unused?: boolean;
  readonly deleteUnused?: boolean;
  readonly keepRecent: string;
  readonly historyDays?: number;
  readonly vmin: number;
  readonly vmax: number;
  readonly cleanLogs: boolean;
  readonly verbose: boolean;
}

function crypt(lithos: Command): void {
  const group = lithos.command('crypt').description('encrypt secrets for a sandbox, decrypt them, find their key');
  const data = [
    '-d, --data <text>',
    'the text; - reads it from standard input, which hides it from the process list',
  ] as const;
  group
    .command('encrypt')
    .description('encrypt a text with a public key')
    .requiredOption('-k, --key <key>', 'public key of ssh-keygen -t ed25519: the file or its content')
    .requiredOption(...data)
    .option('-n, --namespace <name>', 'namespace, as in secrets-namespaces of the sandbox', '')
    .action(async (options: { key: string; data: string; namespace: string }) => {
      process.exitCode = await (await import('./crypt.ts')).cryptEncrypt(options);
    });
  group
    .command('decrypt')
    .description('decrypt a text with a private key')
    .requiredOption('-i, --identity <file>', 'file of the private key')
    .requiredOption(...data)
    .action(async ({ identity, data: text }: { identity: string; data: string }) => {
      process.exitCode = await (await import('./crypt.ts')).cryptDecrypt({ key: identity, data: text });
    });
  group
    .command('check-key')
    .description('check whether a text is encrypted for a public key')
    .requiredOption('-k, --key <key>', 'public key: the file or its content')
    .requiredOption(...data)
    .action(async (options: { key: string; data: string }) => {
      process.exitCode = await (await import('./crypt.ts')).cryptCheckKey(options);
    });
}

function mkdev(lithos: Command): void {
  lithos
    .command('mkdev')
    .description('create the device files of a devfs-dir in DIR')
    .argument('<DIR>')
    .action(async (dir: string) => {
      process.exitCode = await (await import('./mkdev.ts')).mkdev(dir);
    });
}

interface CheckOptions {
  readonly config: string;
  readonly alternateConfig?: string;
  readonly sandbox?: string;
  readonly sandboxName?: string;
  readonly tree?: string;
  readonly subtreeName?: string;
  readonly checkContainer?: readonly string[];
  readonly verbose: boolean;
}

async function runCheck(options: CheckOptions): Promise<number> {
  const { checkAll, checkContainer } = await import('../config/check.ts');
  const { formatProblem } = await import('../../config/problem.ts');
  const { alternateConfig: file } = options;
  const sandbox = options.sandbox ?? options.sandboxName ?? options.tree ?? options.subtreeName;
  if ((file === undefined) !== (sandbox === undefined)) {
    process.stderr.write('lithos check: --alternate-config and --sandbox go together\n');
    return usageError;
  }
  const results =
    options.checkContainer !== undefined
      ? options.checkContainer.map(checkContainer)
      : [checkAll(options.config, file === undefined || sandbox === undefined ? {} : { alternate: { sandbox, file } })];
  for (const { problems, warnings, summary } of results) {
    for (const warning of warnings) process.stderr.write(`warning: ${formatProblem(warning)}\n`);
    for (const problem of problems) process.stderr.write(`${formatProblem(problem)}\n`);
    if (options.verbose) process.stdout.write(`${summary}\n`);
  }
  return results.some(({ problems }) => problems.length > 0) ? 1 : 0;
}

function image(lithos: Command): void {
  const group = lithos.command('image').description('manage container images');
  group
    .command('import')
    .description(
      'unpack an OCI layout or an archive of docker save into an image folder, named by its digest, and print that name',
    )
    .argument('<FILE|DIR>')
    .option('-C, --config <file>', 'master config, for --sandbox', usualMaster)
    .option('--sandbox <name>', 'unpack into the image-dir of this sandbox')
    .option('--image-dir <dir>', 'unpack into this folder')
    .option('--max-bytes <n>', 'maximum unpacked size', '20Gi')
    .action(
      async (source: string, options: { config: string; sandbox?: string; imageDir?: string; maxBytes: string }) => {
        const { importImage } = await import('../instance/image.ts');
        process.exitCode = await importImage({ source, ...options });
      },
    );
}
