// Explains the connections of a failed program that were refused.
import { type Service, servicePorts } from './known-ports.ts';

/** The part of a release's process that these hints depend on. */
export interface HintedProcess {
  readonly port?: number | 'find' | 'none';
  readonly database?: { readonly engine: string };
  readonly after?: readonly string[];
}

export interface Client {
  /** A process, a job or `prepare`. */
  readonly name: string;
  /** Those of the release. Undefined: it is not available. */
  readonly processes?: Readonly<Record<string, HintedProcess>> | undefined;
}

/** The entry of `reaches` for a refusal at a name such as `api.billing:8080`. Null for an address. */
export function entryForName(target: string): string | null {
  const [, process, app, port] = /^([\w-]+)\.([\w-]+):(\d+)$/.exec(target) ?? [];
  return port === undefined ? null : `${app}/${process}:${port}`;
}

/** `target` is an entry of `refused` of a cause. */
export function refusalHint(client: Client, target: string): string | null {
  const entry = entryForName(target);
  if (entry !== null)
    return `The program was not allowed to connect to ${target}. To allow it, add ${entry} to reaches.`;
  // The web UI loads this file, and splitAddr needs a module of Node.js.
  const [, host, digits] = /^\[?([\da-f:.]+?)\]?:(\d+)$/i.exec(target) ?? [];
  const port = Number(digits);
  if (host === '127.0.0.1') return localHint(client, port);
  // No network in `reaches` includes containers.
  if (host === undefined || host.startsWith('10.82.')) return null;
  return `The program was not allowed to connect to ${target}. To allow it, set reaches: [${host}/32].`;
}

/** What an instance that is ready has looked for in its own container. */
export function missedServers(
  client: Client,
  refused: readonly string[],
): readonly { readonly text: string; readonly isEssential: boolean }[] {
  return [...servicePorts].flatMap(([port, { isEssential = false }]) => {
    const hint = refused.includes(`127.0.0.1:${port}`) ? localHint(client, port) : null;
    return hint === null ? [] : [{ text: `${client.name} serves, but may not work. ${hint}`, isEssential }];
  });
}

/** For a line that reports a refused connection. A program can end before its host watches it. */
export function refusedLineHint(client: Client, line: string): string | null {
  const [, local] =
    /(?:localhost|127\.0\.0\.1|(?<![\da-f])::1)\b(?:[^\d]{0,12}|.{0,60}?\bport\W{1,2})(\d{2,5})\b(?!\.\d)/.exec(line) ??
    [];
  if (local !== undefined) return localHint(client, Number(local));
  const { name, processes = {} } = client;
  // As a host, because a name such as `worker` or `db` is also a usual word of messages.
  const hosts = [...line.matchAll(/(?<![\w.-])([\w-]+)(?::\d{2,5}\b(?!:)|"? ?[(/]10\.82\.| port \d)/g)].map(
    ([, host]) => host,
  );
  const target = Object.keys(processes).find((each) => each !== name && hosts.includes(each));
  // `prepare` and jobs have no key `after`.
  if (target === undefined || processes[name] === undefined || processes[name].after?.includes(target)) return null;
  return `${target} has refused a connection. To start ${name} when ${target} is ready, set after: [${target}].`;
}

function localHint({ name, processes }: Client, port: number): string | null {
  const service = servicePorts.get(port);
  const servers = Object.entries(processes ?? {}).filter(
    ([, each]) => each.port === port || service?.engines?.includes(each.database?.engine ?? ''),
  );
  // The check of a server, and its entry point, try its port until it opens.
  if (servers.some(([each]) => each === name)) return null;
  const fact = `The program connects to ${service ? `${service.title} at ` : ''}localhost:${port}, but localhost is its own container.`;
  if (servers.length > 0)
    return `${fact} Let it connect to ${servers.map(([each]) => `${each}:${port}`).join(' or ')}.`;
  return service === undefined ? null : `${fact} ${additionText(service, processes)}`;
}

function additionText({ addition: [key, entry], variable }: Service, processes: Client['processes'] = {}): string {
  const [name = ''] = entry.split(':');
  // A project without the key `processes` has the process `web`, which that key must then name.
  const kept = key === 'processes' && Object.keys(processes).join() === 'web' ? 'web: {}, ' : '';
  const free = Object.hasOwn(processes, name) ? `${name}2` : name;
  const line = `${key}: {${kept}${free}${entry.slice(name.length)}}`;
  return `Add "${line}" to stellwerk.yaml, and let the program connect to ${variable ? `the address in ${variable}` : free}.`;
}
