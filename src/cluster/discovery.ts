import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { joinAddr, splitAddr } from '../base/address.ts';
import { readTextFile } from '../base/text-file.ts';

/** A source of addresses of other nodes. */
export type JoinTarget =
  /** "IP:PORT" */
  | { readonly kind: 'address'; readonly addr: string }
  /** All IPv4 and IPv6 addresses of the name. */
  | { readonly kind: 'name'; readonly name: string; readonly port: number }
  /** One address or name per line; `#` starts a comment. */
  | { readonly kind: 'file'; readonly path: string };

/** Parses `IP:PORT`, `[IP6]:PORT`, `NAME:PORT` or `@FILE`. Returns null for anything else. */
export function parseJoin(text: string): JoinTarget | null {
  if (text.startsWith('@')) return text.length > 1 ? { kind: 'file', path: text.slice(1) } : null;
  return parseHost(text);
}

function parseHost(text: string): Exclude<JoinTarget, { kind: 'file' }> | null {
  const { host = '', port = '' } = /^(?<host>.+):(?<port>\d{1,5})$/.exec(text)?.groups ?? {};
  const ip = host.replace(/^\[(.+)\]$/, '$1');
  if (Number(port) < 1 || Number(port) > 65_535) return null;
  const addr = joinAddr(ip, Number(port));
  if (isIP(ip) !== 0) return splitAddr(addr) === null ? null : { kind: 'address', addr };
  // Host names by RFC 1123, section 2.1, and underscores, which private zones use.
  return /^(?!.*\.\.)[a-z\d_]([\w.-]*[a-z\d_])?\.?$/i.test(host) && !/^[\d.]+$/.test(host)
    ? { kind: 'name', name: host, port: Number(port) }
    : null;
}

/** Returns the hosts in the text of a file, and its errors as `FILE:LINE: …`. */
export function parseJoinFile(
  path: string,
  text: string,
): { readonly hosts: readonly Exclude<JoinTarget, { kind: 'file' }>[]; readonly problems: readonly string[] } {
  const hosts: Exclude<JoinTarget, { kind: 'file' }>[] = [];
  const problems: string[] = [];
  for (const [index, line] of text.split('\n').entries()) {
    const plain = line.replace(/#.*/, '').trim();
    if (plain === '') continue;
    const host = parseHost(plain);
    if (host !== null) hosts.push(host);
    else problems.push(`${path}:${index + 1}: ${JSON.stringify(plain)}: expected IP:PORT or NAME:PORT`);
  }
  return { hosts, problems };
}

export interface DiscoveryOptions {
  readonly targets: readonly JoinTarget[];
  /** Cluster.addHost of src/cluster/shell.ts. */
  readonly addHost: (addr: string) => unknown;
  /** Whether another node is alive. If none is, discovery runs more often. */
  readonly hasPeers: () => boolean;
  readonly log: (line: string) => void;
  /** Default: the system's resolver (getaddrinfo(3)). */
  readonly resolve?: (name: string) => Promise<readonly string[]>;
  /** Default 60 s, and 5 s while no node is alive. */
  readonly everyMs?: number;
  readonly aloneEveryMs?: number;
}

const usualEveryMs = 60_000;
const usualAloneEveryMs = 5_000;

async function systemResolve(name: string): Promise<readonly string[]> {
  return (await lookup(name, { all: true })).map(({ address }) => address);
}

/**
 * Introduces the nodes that names and files refer to: at the start, and again when a name resolves to other addresses
 * or a file changes. Logs an error once, until it changes or is resolved.
 */
export function startDiscovery(options: DiscoveryOptions): { stop(): void } {
  const { targets, addHost, hasPeers, log, resolve = systemResolve } = options;
  const { everyMs = usualEveryMs, aloneEveryMs = usualAloneEveryMs } = options;
  const introduced = new Set<string>();
  const said = new Map<string, string>();
  let stopped = false;
  let timer: NodeJS.Timeout | undefined;

  const say = (about: string, line: string): void => {
    if (said.get(about) !== line && line !== '') log(line);
    said.set(about, line);
  };

  const introduce = (addr: string): void => {
    if (introduced.has(addr) && hasPeers()) return;
    introduced.add(addr);
    addHost(addr);
  };

  const visit = async (target: JoinTarget): Promise<void> => {
    switch (target.kind) {
      case 'address':
        introduce(target.addr);
        return;
      case 'name': {
        const { name, port } = target;
        try {
          const addresses = await resolve(name);
          if (stopped) return;
          say(name, '');
          for (const ip of addresses) introduce(joinAddr(ip, port));
        } catch (error) {
          say(name, `--join ${name}:${port}: ${(error as Error).message}; tried again`);
        }
        return;
      }
      case 'file': {
        const { path } = target;
        let text: string;
        try {
          text = readTextFile(path);
        } catch (error) {
          say(path, `--join @${path}: ${(error as Error).message}; tried again`);
          return;
        }
        const { hosts, problems } = parseJoinFile(path, text);
        say(path, problems.join('\n'));
        await Promise.all(hosts.map(visit));
        return;
      }
      default:
        target satisfies never;
    }
  };

  const round = async (): Promise<void> => {
    await Promise.all(targets.map(visit));
    if (stopped) return;
    timer = setTimeout(() => void round(), hasPeers() ? everyMs : aloneEveryMs);
    timer.unref();
  };
  if (targets.length > 0) void round();

  return {
    stop() {
      stopped = true;
      clearTimeout(timer);
    },
  };
}
