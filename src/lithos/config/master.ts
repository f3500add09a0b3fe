import { dirname, join, resolve } from 'node:path';
import { uidOf, userId } from '../../config/ids.ts';
import { loadConfig } from '../../config/load.ts';
import { type ConfigProblem, formatProblem } from '../../config/problem.ts';
import { list, optional, record } from '../../config/record.ts';
import { absolutePath, boolean, checked, integer, matching, nullable, oneOf, path, text } from '../../config/schema.ts';
import { logLevels, type MasterConfig } from './master-config.ts';

export type { MasterConfig } from './master-config.ts';

/** The user of stellwerk-agent.service. It can write process configs, so it can already stop and start containers. */
const agentUser = 'stellwerk';
const defaultLogDir = '/var/log/lithos';
/** The default size limit of a log. */
const usualLogBytes = 10 * 1024 * 1024;
const appName = matching(/^[\w.-]{1,48}$/, 'a name of letters, digits, _, . and -');

const cgroupName = checked(matching(/^[\w.@:-]+$/, 'a folder name'), (name) =>
  name === '.' || name === '..' ? { problem: `${name} is not a valid folder name` } : { value: name },
);

/** The keys of master.yaml with their defaults. */
export const masterSchema = record('master config', {
  'sandboxes-dir': optional(path, './sandboxes'),
  'processes-dir': optional(path, './processes'),
  'runtime-dir': optional(absolutePath, '/run/lithos'),
  'state-dir': optional(path, 'state'),
  // Accepted but unused: a root is assembled in its own mount namespace and needs no host folder.
  'mount-dir': optional(path, 'mnt'),
  'devfs-dir': optional(nullable(absolutePath), null),
  'cgroup-name': optional(nullable(cgroupName), 'lithos.slice'),
  'cgroup-controllers': optional(list(oneOf(['name', 'cpu', 'cpuacct', 'memory', 'blkio', 'pids'])), []),
  'default-log-dir': optional(path, defaultLogDir),
  'log-file': optional(path, 'master.log'),
  'log-level': optional(oneOf(logLevels), 'warn'),
  'config-log-dir': optional(nullable(path), `${defaultLogDir}/config`),
  'stdio-log-dir': optional(path, `${defaultLogDir}/stderr`),
  'syslog-facility': optional(nullable(text), null),
  'syslog-app-name': optional(nullable(appName), null),
  'syslog-name': optional(nullable(appName), null),
  // Extension: do not start a container whose limits cannot be set. On by default for root.
  'limits-required': optional(nullable(boolean), null),
  // Extension: the size at which a log is rotated, and the number of rotated files to keep.
  'stdio-log-size': optional(nullable(integer({ min: 4096, max: Number.MAX_SAFE_INTEGER }, 'bytes')), undefined),
  'stdio-log-files': optional(integer({ min: 0, max: 1000 }, 'a count of files'), 5),
  // Extension: users besides root and the tree's own that may use tree.sock. Default: the packaged agent, if any.
  'control-users': optional(nullable(list(userId)), null),
});

export type LoadedMaster =
  | { readonly kind: 'loaded'; readonly master: MasterConfig }
  | { readonly kind: 'refused'; readonly problems: readonly ConfigProblem[] };

/** Numbers of syslog(3), not yet shifted. */
const facilities = [
  ...['kern', 'user', 'mail', 'daemon', 'auth', 'syslog', 'lpr', 'news', 'uucp', 'cron', 'authpriv', 'ftp'],
  ...['', '', '', '', 'local0', 'local1', 'local2', 'local3', 'local4', 'local5', 'local6', 'local7'],
];

function facilityOf(name: string): number | null {
  const number = facilities.indexOf(name.toLowerCase().replace(/^log_/, ''));
  return number === -1 || name === '' ? null : number;
}

/** The longest path that fits sockaddr_un with its closing NUL, unix(7). */
const longestSocketBytes = 107;

/** Reads master.yaml, which must exist but may be empty. Creates no folders. */
export function loadMaster(file: string, warn: (text: string) => void = () => {}): LoadedMaster {
  const loaded = loadConfig(file, masterSchema);
  if (loaded.kind === 'refused') return loaded;
  const { value } = loaded;
  const problems: ConfigProblem[] = [];
  const socketBytes = Buffer.byteLength(join(value.runtimeDir, 'tree.sock'));
  if (socketBytes > longestSocketBytes) {
    const message = `tree.sock in it has a path of ${socketBytes} bytes; a unix socket has room for ${longestSocketBytes}`;
    problems.push(loaded.problemAt('runtime-dir', message));
  }
  if (value.syslogAppName !== null && value.syslogName !== null) {
    const message = 'its synonym syslog-app-name is also set';
    problems.push(loaded.problemAt('syslog-name', message));
  }
  if (problems.length > 0) return { kind: 'refused', problems };
  const facility = value.syslogFacility === null ? null : facilityOf(value.syslogFacility);
  if (value.syslogFacility !== null && facility === null) {
    // An unknown facility is only a warning, and the messages go to files instead.
    warn(formatProblem(loaded.problemAt('syslog-facility', `unknown syslog(3) facility: ${value.syslogFacility}`)));
  }
  const own = dirname(resolve(file));
  const logDir = resolve(own, value.defaultLogDir);
  return {
    kind: 'loaded',
    master: {
      path: resolve(file),
      runtimeDir: value.runtimeDir,
      stateDir: resolve(value.runtimeDir, value.stateDir),
      sandboxesDir: resolve(own, value.sandboxesDir),
      processesDir: resolve(own, value.processesDir),
      cgroupName: value.cgroupName,
      cgroupControllers: value.cgroupControllers,
      logDir,
      logFile: resolve(logDir, value.logFile),
      logLevel: value.logLevel,
      configLogDir: value.configLogDir === null ? null : resolve(own, value.configLogDir),
      stdioLogDir: resolve(own, value.stdioLogDir),
      stdioLogBytes: value.stdioLogSize ?? null,
      stdioLogFiles: value.stdioLogFiles,
      logLimit: {
        bytes: value.stdioLogSize === undefined ? usualLogBytes : value.stdioLogSize,
        files: value.stdioLogFiles,
      },
      instanceLogLimit: { bytes: value.stdioLogSize ?? usualLogBytes, files: value.stdioLogFiles },
      devfsDir: value.devfsDir,
      limitsRequired: value.limitsRequired ?? process.geteuid?.() === 0,
      syslog: facility === null ? null : { facility, name: value.syslogAppName ?? value.syslogName ?? 'lithos' },
      controlUsers: value.controlUsers ?? [uidOf(agentUser)].filter((uid) => uid !== null),
    },
  };
}
