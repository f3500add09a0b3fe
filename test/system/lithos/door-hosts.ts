import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { appSandboxText } from '../../../src/apps/model/app-sandbox.ts';
import type { ContainerStatus } from '../../../src/lithos/tree/status.ts';
import { type LithosHost, lithosHost } from '../../support/lithos-host.ts';
import { Network } from '../../support/network.ts';
import { until } from '../../support/until.ts';

const peer = fileURLToPath(new URL('door-peer.py', import.meta.url));
const python = ['/usr/bin/python3', '-S'];

/** Anything with a process in a network namespace. */
interface Place {
  readonly pid: number | null;
}

export interface Background {
  readonly child: ChildProcess;
  prints(text: string): Promise<unknown>;
}

export interface DoorHost extends LithosHost, Place {
  readonly address: string;
  /** Replaces the process config of `app@NAME`. An entry is a server on port 3000 unless it says otherwise. */
  app(name: string, entries: Readonly<Record<string, Entry>>): Promise<void>;
  /** Waits for a state of `APP/PROCESS`, by default an open door. */
  instance(name: string, holds?: (status: ContainerStatus) => unknown): Promise<ContainerStatus>;
  outputOf(name: string): string;
}

interface Entry {
  readonly environ?: Readonly<Record<string, string>>;
  readonly [key: string]: unknown;
}

export function inside({ pid }: Place, ...words: readonly string[]): string {
  return execFileSync('nsenter', ['-t', `${pid}`, '-n', ...words], { encoding: 'utf8', timeout: 60_000 }).trim();
}

/** Runs a function of lithos-door-peer.py. */
export function client(from: Place, ...words: readonly string[]): string {
  return inside(from, ...python, peer, ...words);
}

/** Who answers at each address, or the error. */
export function ask(from: Place, ...addresses: readonly string[]): readonly string[] {
  return (JSON.parse(client(from, 'ask', ...addresses)) as string[]).map((answer) => answer.split(' ')[0] ?? '');
}

/** Network namespaces that are connected only to each other. `world` is the gateway and has all foreign addresses. */
export async function doorHosts() {
  // Doors treat private addresses differently.
  const network = new Network(3, { fixedPrefix: '10.9.0', hasGateway: true });
  const children: ChildProcess[] = [];
  const hosts: DoorHost[] = [];

  function launch(program: string, ...words: readonly string[]): Background {
    const child = spawn(program, words, { stdio: ['pipe', 'pipe', 'inherit'] });
    children.push(child);
    let output = '';
    child.stdout.on('data', (chunk) => {
      output += chunk;
    });
    return {
      child,
      prints: (text) =>
        until(
          () => output.includes(text),
          () => output,
        ),
    };
  }

  async function placeOf(number: number): Promise<Place> {
    const [program = '', ...within] = network.within(number);
    // With a limit on ICMP, a refused UDP client would sometimes get no answer.
    const script = 'cd /proc/sys/net/ipv4; echo 0 >ip_forward; echo 0 >icmp_ratemask; echo up; exec cat';
    const holder = launch(program, ...within, 'sh', '-ec', script);
    await holder.prints('up');
    return { pid: holder.child.pid ?? null };
  }

  function ip(place: Place, ...commands: readonly string[]): void {
    inside(place, 'sh', '-ec', commands.map((each) => `ip ${each}`).join(';'));
  }

  const world = await placeOf(0);
  ip(world, ...['10.0.3.7', '169.254.77.1', '203.0.113.9'].map((each) => `addr add ${each} dev eth0`));

  return {
    world,
    ip,
    network,
    /** A host without an interface. */
    async namespace(): Promise<Place> {
      network.ip(3, 'link delete eth0');
      return placeOf(3);
    },
    background: (at: Place, ...words: readonly string[]) =>
      launch('nsenter', '-t', `${at.pid}`, '-n', ...python, peer, ...words),
    async add(): Promise<DoorHost> {
      const number = hosts.length + 1;
      const host = doorHost(await placeOf(number), network.ipOf(number));
      hosts.push(host);
      await host.start();
      return host;
    },
    async remove(): Promise<void> {
      for (const child of children) child.kill('SIGKILL');
      for (const host of hosts) await host.remove();
      network.remove();
    },
  };
}

function doorHost(place: Place, address: string): DoorHost {
  const host = lithosHost(0, { within: ['nsenter', '-t', `${place.pid}`, '-n'] });
  const path = (...parts: readonly string[]): string => join(host.dir, ...parts);
  const pattern = appSandboxText({ images: path('apps'), volumes: path('volumes'), secretsKeyFile: path('key') });
  const publishing = pattern
    .replace(/^ {2}publish-ports:.*\n/m, '')
    .replace('door-network:\n', '$&  publish-ports: [2000-2999]\n');
  const more = `readonly-paths: {/usr: /usr}\nexecutable-paths: [/usr]\nresolv-conf: ${path('resolv.conf')}\n`;
  // All processes of an app have the same container config here, and so the same volume.
  writeFileSync(path('sandboxes/app@.yaml'), `${publishing}${more}exclusive-volumes: false\n`);
  for (const file of ['resolv.conf', 'images/app/etc/resolv.conf', 'images/app/etc/hosts'])
    writeFileSync(path(file), '');
  mkdirSync(path('images/app/data'));
  cpSync(peer, path('images/app/peer.py'));
  host.want({});
  host.container(
    'script',
    `executable: /usr/bin/sh
arguments: [-c, 'eval "$SCRIPT"']
environ: { SCRIPT: exec ${python.join(' ')} /peer.py serve, LISTEN: "0.0.0.0:3000" }
user-id: 999
memory-limit: 100Mi
restart-timeout: 0.2
volumes: { /usr: !Readonly /usr, /data: !Persistent /volumes/data }
`,
  );
  return {
    ...host,
    ...place,
    address,
    async app(name, entries) {
      const image = path('apps', name, 'one');
      if (!existsSync(image)) cpSync(path('images/app'), image, { recursive: true, verbatimSymlinks: true });
      const full = Object.entries(entries).map(([process, entry]) => [
        process,
        { image: 'one', config: '/config/script.yaml', ...entry, environ: { WHO: process, ...entry.environ } },
      ]);
      writeFileSync(path('processes', `app@${name}.yaml`), JSON.stringify(Object.fromEntries(full)));
      await host.client().reload(`app@${name}`);
    },
    instance: (name, holds = ({ network }) => network?.door === 'open') =>
      host.until(`${name}: ${holds}`, ({ containers }) =>
        containers.find((each) => each.name === `app@${name}.0` && holds(each)),
      ),
    outputOf: (name) => readFileSync(path('log/stdio', `app@${name}.0.log`), 'utf8'),
  };
}
