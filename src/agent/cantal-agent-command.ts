import { Command } from 'commander';
import { type CommandNotes, withNotes } from '../base/command-notes.ts';
import { version } from '../base/version.ts';
import { loadProgram } from '../native/program.ts';
import type { CantalAgentOptions } from './options/cantal-agent.ts';
import {
  archiveSizeOption,
  collectLabels,
  collectTargets,
  keepHistory,
  machineId,
  networkOption,
  number,
  peerTlsOption,
  processMetricsOption,
} from './options/values.ts';

const notes: CommandNotes = {
  exitStatus: [
    ['0', 'stopped by SIGTERM or SIGINT, after a snapshot'],
    ['2', 'wrong options or files'],
    ['3', 'cannot listen for HTTP'],
    ['78', 'started by systemd, and the options or files are wrong: a restart does not help'],
    ['81', 'the storage failed'],
    ['82', 'the scan of the host failed'],
    ['83', 'the event loop ended'],
  ],
  environment: [
    ['CANTAL_LOG', 'log level: error, warn, info (default), debug, trace or off'],
    ['CANTAL_LOG_STYLE', 'colours: auto (default), always or never; json: one JSON document per line'],
  ],
  text: ['SIGHUP reloads the files of the metric receivers.'],
  examples: [
    ['cantal-agent --once', 'Print the metrics of this host.'],
    ['cantal-agent --storage-dir /var/lib/cantal', 'Monitor this host on 127.0.0.1:22682.'],
  ],
  files: [
    ['/etc/cantal/', 'receivers of metrics'],
    ['/etc/machine-id', 'identity of this host'],
  ],
  seeAlso: ['cantal(1)', 'stellwerk-agent(1)'],
};

/** `cantal-agent`, which is `cantal agent`: monitoring alone. */
export function cantalAgentCommand(): Command {
  const command = new Command('cantal-agent')
    .description(
      'Monitor this host: periodic scans, an hour of history, HTTP API, and gossip if a cluster is configured',
    )
    .option('-p, --port <n>', 'port for HTTP and gossip', number('port', 1, 65_535), 22_682)
    .option('-h, --host <ip>', 'address for HTTP and gossip', '127.0.0.1')
    .option('--bind-localhost', 'also listen on localhost', false)
    .option('-n, --node-name <name>', 'name for display and links (default: host name)')
    .option('--cluster-name <name>', 'name of the cluster to join (default: none, and no UDP socket)')
    .option(
      '--cluster-key <file>',
      'file with the cluster keys, one per line in hex; the first one signs, all are accepted',
    )
    .option(
      '--join <target>',
      'hosts to contact first: IP:PORT, NAME:PORT or @FILE with such lines; may be repeated; at run time: POST /add_host',
      collectTargets,
      [],
    )
    .addOption(networkOption())
    .addOption(peerTlsOption())
    .option('--open-cluster', 'allow gossip on a network without a key: anyone who reaches the port can join', false)
    .option(
      '--label <name=value>',
      'label of this host, for queries that select hosts; may be repeated',
      collectLabels,
      [],
    )
    .option('-i, --interval <ms>', 'scan period, 100 to 60000', number('interval', 100, 60_000), 2000)
    .option('--keep-history <duration>', 'how long samples are kept (default: "1 hour")', keepHistory, 3_600_000)
    .addOption(archiveSizeOption())
    .option('--override-machine-id <hex>', 'use this instead of /etc/machine-id', machineId)
    .option('-d, --storage-dir <dir>', 'folder of the snapshots that survive a restart (default: none)')
    .option(
      '-c, --config-dir <dir>',
      'folder of the metric receivers: NAME.carbon.yaml, NAME.remote-write.yaml, NAME.otlp.yaml',
      '/etc/cantal',
    )
    .option(
      '--http-token-file <file>',
      'file with access tokens, one per line; required for changes and for requests from other hosts',
    )
    .option(
      '--max-metrics <n>',
      'maximum number of time series; further ones are refused and counted',
      number('max-metrics', 1, 10_000_000),
      100_000,
    )
    .option('--proc-root <dir>', 'mount point of proc(5)', '/proc')
    .option('--sys-root <dir>', 'mount point of sysfs(5)', '/sys')
    .addOption(processMetricsOption())
    .option(
      '--no-process-metrics',
      'do not keep time series of single processes; the process table and the sums of cgroups remain',
    )
    .option('--per-cpu-metrics', 'keep the time of each processor even if there are more than 64', false)
    .option('--pressure-averages', 'also keep the pressure averages of 10 s, 60 s and 300 s', false)
    .option('--check-config', 'check the options and files and exit: 0 if they are valid, 2 if not', false)
    .option('--once', 'print one scan as JSON, and exit', false)
    .version(version, '--version', 'print the version')
    .helpOption('--help', 'print this help')
    .action(async (options: CantalAgentOptions) => {
      const { runCantalAgent } = loadProgram<typeof import('./cantal-agent.ts')>('cantal-agent', true);
      process.exitCode = await runCantalAgent(options);
    });
  return withNotes(command, notes);
}
