import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { shortRequest } from '../../../src/http/short-request.ts';
import { packageRoot } from '../../../src/native/load.ts';
import { selfSigned } from '../../apps/self-signed.ts';
import { freePorts } from '../../support/free-port.ts';
import { until } from '../../support/until.ts';

export interface PebbleOptions {
  readonly dir: string;
  /** Where it listens, and the command that enters the network namespace with this address. */
  readonly ip: string;
  readonly within?: readonly string[];
  /** Where it validates all names. */
  readonly target: { readonly ip: string; readonly port: number };
  readonly lifeSeconds: number;
  /** The default is Debian's. */
  readonly program?: string;
  /** IP:PORT of a DNS server to use instead of its own. */
  readonly dnsServer?: string;
  /** Further keys of its configuration. */
  readonly config?: object;
}

const built = join(packageRoot(), 'build/pebble/pebble');
/** Has renewal information. `npm run test:install` builds it. */
export const newPebble = existsSync(built) ? built : null;

export interface Pebble {
  readonly acme: { readonly url: string; readonly roots: string };
  /** Of the certificates that it issues. */
  readonly root: string;
  counts(): { readonly accounts: number; readonly orders: number; readonly certificates: number };
  /** Lets its DNS server give another address than that of `target` for a name. */
  resolve(name: string, ip: string): Promise<unknown>;
  log(): string;
  stop(): void;
}

/** A certificate authority with a DNS server of its own. It refuses a quarter of all nonces. */
export async function startPebble(options: PebbleOptions): Promise<Pebble> {
  const { dir, ip, within = [], target, lifeSeconds, program = 'pebble', dnsServer, config } = options;
  const [api, management, dns = '', dnsManagement = ''] = (await freePorts(4)).map((port) => `${ip}:${port}`);
  const folder = mkdtempSync(join(dir, 'pebble-'));
  const tls = selfSigned(`IP:${ip}`);
  const roots = `${folder}.pem`;
  writeFileSync(roots, tls.certificate);
  writeFileSync(join(folder, 'key'), tls.key);
  const pebble = {
    listenAddress: api,
    managementListenAddress: management,
    certificate: roots,
    privateKey: 'key',
    httpPort: target.port,
    certificateValidityPeriod: lifeSeconds,
    // Newer versions read this instead.
    profiles: { default: { description: '', validityPeriod: lifeSeconds } },
    ...config,
  };
  writeFileSync(join(folder, 'config'), JSON.stringify({ pebble }));
  let log = '';
  const run = (...words: string[]): ChildProcess => {
    const [first = '', ...rest] = [...within, ...words];
    const env = {
      PATH: process.env.PATH,
      PEBBLE_VA_NOSLEEP: '1',
      PEBBLE_WFE_NONCEREJECT: '25',
      PEBBLE_AUTHZREUSE: '0',
    };
    const child = spawn(first, rest, { cwd: folder, env });
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (log += chunk));
    return child;
  };
  const off = ['-http01=', '-https01=', '-tlsalpn01=', '-defaultIPv6='];
  const children = [
    ...(dnsServer
      ? []
      : [run('pebble-challtestsrv', '-dns01', dns, '-management', dnsManagement, '-defaultIPv4', target.ip, ...off)]),
    run(program, '-config', 'config', '-dnsserver', dnsServer ?? dns),
  ];
  const stop = (): void => {
    for (const child of children) child.kill('SIGKILL');
  };
  let root = '';
  const hasRoot = async (): Promise<boolean> => {
    const asked = shortRequest(`https://${management}/roots/0`, { ca: tls.certificate, timeoutMs: 5_000 });
    root = (await asked.catch(() => null))?.text ?? '';
    return root !== '';
  };
  await until(hasRoot, () => {
    stop();
    return log;
  });
  const count = (text: string): number => log.split(text).length - 1;
  return {
    acme: { url: `https://${api}/dir`, roots },
    root,
    counts: () => ({
      accounts: count('accounts in memory'),
      orders: count('Added order'),
      certificates: count('Issued certificate'),
    }),
    resolve(host, address) {
      const request = { method: 'POST', body: JSON.stringify({ host, addresses: [address] }) };
      return until(async () => (await fetch(`http://${dnsManagement}/add-a`, request)).ok, { retryErrors: true });
    },
    log: () => log,
    stop,
  };
}
