import { rmdirSync, rmSync, statfsSync } from 'node:fs';
import { userInfo } from 'node:os';
import { dirname } from 'node:path';
import { makeFolders } from '../base/make-folders.ts';
import { containerAddon } from '../native/container.ts';
import { playStory } from './check.ts';
import { endLeftovers, type RunningCluster, startCluster } from './cluster.ts';
import { type Layout, planLayout } from './layout.ts';
import { findLeftovers } from './leftovers.ts';
import { lockFolder } from './lock.ts';
import { findNginx } from './nginx.ts';
import type { QuickstartOptions } from './options.ts';
import { freePorts, type Ports, portsInUse } from './ports.ts';

/** Configuration, state and an hour of logs of three nodes. */
const neededBytes = 64 * 2 ** 20;

/** The cluster cannot start here; the message says why and what to do. */
class Refused extends Error {}

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}
function problem(line: string): void {
  process.stderr.write(`${line}\n`);
}

/** Runs until a signal arrives or, with `check`, until the demonstration ends. `name` is the command's name. */
export async function runQuickstart(name: string, options: QuickstartOptions): Promise<void> {
  const { check, dir } = options;
  const uid = process.getuid?.() ?? 0;
  const gid = process.getgid?.() ?? 0;
  let made: string | undefined;
  let layout: Layout | null = null;
  let cluster: RunningCluster | null = null;
  let stopping: Promise<number> | null = null;

  /** Stops everything, reports leftovers and returns their number. */
  const stopAll = (): Promise<number> => {
    stopping ??= (async () => {
      await cluster?.stop();
      const leftovers = layout === null ? [] : findLeftovers(layout);
      for (const leftover of leftovers) problem(`left behind: ${leftover}`);
      return leftovers.length;
    })();
    return stopping;
  };
  const giveUp = async (error: unknown): Promise<never> => {
    await stopAll();
    if (cluster === null && made !== undefined) removeMade(dir, made);
    problem(`${name}: ${messageOf(error, dir)}`);
    process.exit(1);
  };

  const interrupted = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => {
      if (interrupted.signal.aborted) return;
      interrupted.abort();
      if (check) return;
      say('\nstopping …');
      void stopAll().then((left) => {
        say(left === 0 ? 'everything is stopped and removed' : 'not everything could be removed');
        process.exit(left === 0 ? 0 : 1);
      });
    });
  }
  // The cluster must not outlive its launcher, even after an unexpected error.
  process.on('uncaughtException', (error) => {
    problem(`${name}: ${error.stack ?? error.message}`);
    void stopAll().finally(() => process.exit(1));
  });

  let ports: Ports;
  try {
    expectUserNamespaces(uid);
    const nginxProgram = options.nginx ? findNginx() : null;
    made = makeFolders(dir);
    expectSpace(dir);
    if (!(await lockFolder(dir))) {
      throw new Refused(
        `a cluster runs from ${dir} already. End it with Ctrl-C where it was started, or use another folder: --dir DIR`,
      );
    }
    endLeftovers(dir, say);
    ports = { agent: options.port, router: options.port + 1, web: options.webPort };
    if (check || (options.otherPorts && (await portsInUse(ports)).length > 0)) ports = await freePorts(process.pid);
    else await expectPorts(ports, name);
    if (!check) {
      if (ports.agent !== options.port) say(`port ${options.port} is in use; the cluster takes ${ports.agent}`);
      const user = uid === 0 ? 'as root' : `as an ordinary user (uid ${uid})`;
      say(`three nodes on 127.0.0.1, 127.0.0.2 and 127.0.0.3, ${user}`);
      say(`nginx: ${nginxProgram ?? 'not used; the load goes to the web instances directly'}`);
    }
    const layoutOptions = { dir, ports, nginx: nginxProgram !== null, uid, gid };
    layout = planLayout(layoutOptions);
    cluster = startCluster(layout, { ...layoutOptions, nginxProgram, say: check ? () => {} : say, problem });
  } catch (error) {
    return giveUp(error);
  }

  if (check) {
    const passed = await playStory(cluster, { stopAll, signal: interrupted.signal, say });
    if (passed) removeMade(dir, made);
    else problem(`the logs are in ${dir}/node*/log`);
    process.exit(passed ? 0 : 1);
  }
  say(`\n  http://127.0.0.1:${ports.agent}/#token=${layout.token}\n`);
  say('The page shows the cluster and has a button that doubles the load. Ctrl-C stops everything.');
  say(`Test failures:  kill -9 $(cat ${dir}/node1/agent.pid)     or tree.pid; both are started again`);
}

/** Removes `dir` and its parents up to `made`. Keeps parents that are now in use. */
function removeMade(dir: string, made: string | undefined): void {
  rmSync(dir, { recursive: true, force: true });
  if (made === undefined) return;
  try {
    for (let folder = dir; folder !== made;) {
      folder = dirname(folder);
      rmdirSync(folder);
    }
  } catch {
    // Not empty.
  }
}

function expectUserNamespaces(uid: number): void {
  const feature = containerAddon()
    .probe()
    .find((each) => each.feature === 'userNamespaces');
  if (feature === undefined || feature.available) return;
  throw new Refused(
    `this ${uid === 0 ? 'host' : 'user'} cannot create user namespaces (${feature.detail}).\n` +
      'Set what applies, or run as root:\n' +
      '  sysctl -w kernel.unprivileged_userns_clone=1                # older Debian kernels\n' +
      '  sysctl -w kernel.apparmor_restrict_unprivileged_userns=0    # Ubuntu 24.04 and newer\n' +
      '  sysctl -w user.max_user_namespaces=10000                    # where it is 0',
  );
}

function expectSpace(dir: string): void {
  const { bavail, bsize } = statfsSync(dir);
  const free = bavail * bsize;
  if (free >= neededBytes) return;
  const inMiB = (bytes: number): string => `${Math.floor(bytes / 2 ** 20)} MiB`;
  throw new Refused(
    `${dir} has ${inMiB(free)} of free disk space and needs ${inMiB(neededBytes)}; free some, or choose another folder with --dir`,
  );
}

async function expectPorts(ports: Ports, name: string): Promise<void> {
  const used = await portsInUse(ports);
  if (used.length === 0) return;
  const free = await freePorts(process.pid);
  const options = `--port ${free.agent} --web-port ${free.web}`;
  throw new Refused(
    `in use by another program: ${used.slice(0, 5).join(', ')}${used.length > 5 ? ' …' : ''}\n` +
      `Stop it, or use free ports:\n  ${name}${name === 'npm start' ? ' --' : ''} ${options}`,
  );
}

function messageOf(error: unknown, dir: string): string {
  if (!(error instanceof Error)) return String(error);
  switch ((error as NodeJS.ErrnoException).code) {
    case 'EACCES':
    case 'EPERM':
    case 'EROFS':
    // /proc and similar file systems.
    case 'ENOENT':
      return `${error.message}\n${userInfo().username} cannot write to ${dir}; choose another folder with --dir`;
    case 'ENOSPC':
    case 'EDQUOT':
      return `${error.message}\nFree some disk space, or choose another folder than ${dir} with --dir`;
    default:
      return error.message;
  }
}
