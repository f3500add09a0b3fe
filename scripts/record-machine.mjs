// Records the files of /proc and /sys that the scanner reads, as test data: node scripts/record-machine.mjs FOLDER
//
// The recording contains one process, `sleep`, in a cgroup of its own, which the script creates as root and removes. It
// has no host name, no address, and neither command lines nor environments of other processes. With --uml it records the
// kernel of User Mode Linux instead of this host's. test/scanner/recorded.test.ts scans the recordings.
import { spawn, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fail, root } from './run.mjs';

const machineFiles = [
  ...['stat', 'meminfo', 'vmstat', 'loadavg', 'uptime', 'diskstats', 'mdstat', 'cgroups', 'sys/fs/file-nr'],
  ...['pressure/cpu', 'pressure/memory', 'pressure/io', 'pressure/irq'],
  ...['net/dev', 'net/snmp', 'net/netstat', 'net/snmp6', 'net/sockstat', 'net/sockstat6'],
];
const processFiles = ['stat', 'status', 'io', 'cgroup', 'cmdline', 'environ'];
/** Files of a cgroup with numbers that the scanner may read. */
const groupFiles = /^(?:cpu|cpuacct|memory|io|irq|pids|blkio)\.(?!kmem|numa|bfq)|^cgroup\.(?:controllers|stat)$/;
const group = 'recorded';

const [folder, option] = process.argv.slice(2);
if (folder === undefined) fail('usage: node scripts/record-machine.mjs FOLDER [--uml]');
if (process.getuid() !== 0) fail('needs root, to create a cgroup');
const target = resolve(folder);

if (option === '--uml') {
  const { error, status } = spawnSync(
    'linux.uml',
    [
      ...[
        'mem=256M',
        'root=/dev/root',
        'rootfstype=hostfs',
        'rootflags=/',
        'rw',
        'quiet',
        'con=null',
        'con0=fd:0,fd:1',
      ],
      `init=${join(root, 'scripts/record-machine-guest.sh')}`,
      ...[`RECORD_ROOT=${root}`, `RECORD_NODE=${process.execPath}`, `RECORD_TO=${target}`],
    ],
    { stdio: ['ignore', 'inherit', 'inherit'], timeout: 60_000, killSignal: 'SIGKILL' },
  );
  if (error !== undefined) fail(`linux.uml: ${error.message} (apt-get install user-mode-linux)`);
  process.exit(existsSync(join(target, 'proc/stat')) ? 0 : (status ?? 1) || 1);
}

/** Files of /proc have no size, and some cannot be read. */
function record(from) {
  try {
    const bytes = readFileSync(from);
    mkdirSync(dirname(target + from), { recursive: true });
    writeFileSync(target + from, bytes);
  } catch (error) {
    if (!['ENOENT', 'EINVAL', 'EACCES', 'EOPNOTSUPP', 'EIO', 'ENODEV'].includes(error.code)) throw error;
  }
}

// File systems are left out, because the scanner would ask this host for their free space.
const mounts = readFileSync('/proc/self/mountinfo', 'utf8')
  .split('\n')
  .filter((line) => / - cgroup2? /.test(line));
const hierarchies = mounts.map((line) => line.split(' ')[4]);
// It works for a moment once it is in the cgroup, so that the numbers there are not all 0.
const work = 'read go; i=0; while [ $i -lt 300000 ]; do i=$((i + 1)); done; exec /bin/sleep 60';
const child = spawn('/bin/sh', ['-c', work], { env: {}, stdio: ['pipe', 'ignore', 'ignore'] });
const groups = hierarchies.map((path) => join(path, group));
try {
  for (const path of groups) {
    mkdirSync(path);
    // A cpuset of v1 accepts no process without these.
    for (const name of ['cpuset.cpus', 'cpuset.mems']) {
      if (existsSync(join(path, name)) && existsSync(join(path, 'tasks'))) {
        writeFileSync(join(path, name), readFileSync(join(dirname(path), name)));
      }
    }
    writeFileSync(join(path, 'cgroup.procs'), String(child.pid));
  }
  child.stdin.write('go\n');
  while (!readFileSync(`/proc/${child.pid}/stat`, 'utf8').includes('(sleep) S')) await sleep(100);
  for (const name of machineFiles) record(`/proc/${name}`);
  for (const name of processFiles) record(`/proc/${child.pid}/${name}`);
  mkdirSync(join(target, 'proc/self'), { recursive: true });
  writeFileSync(join(target, 'proc/self/mountinfo'), `${mounts.join('\n')}\n`);
  for (const path of groups) {
    record(join(dirname(path), 'cgroup.controllers'));
    for (const name of readdirSync(path)) {
      if (groupFiles.test(name) && statSync(join(path, name)).mode & 0o400) record(join(path, name));
    }
  }
} finally {
  const ended = new Promise((done) => child.once('exit', done));
  child.kill('SIGKILL');
  await ended;
  for (const path of groups) if (existsSync(path)) rmdirSync(path);
}
