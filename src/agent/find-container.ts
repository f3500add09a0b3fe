import { type HttpReply, problem } from '../http/route.ts';
import type { Overview, OverviewNode } from './api.ts';

/** Which node runs `SANDBOX/PROCESS.N`; a reply where that is not clear. `host`: a host name or id, or null. */
export function nodeWith(
  { nodes }: Pick<Overview, 'nodes'>,
  name: string,
  host: string | null,
): { readonly node: OverviewNode } | { readonly refusal: HttpReply } {
  const asked = host === null ? nodes : nodes.filter(({ id, hostname }) => id === host || hostname === host);
  if (asked.length === 0) return { refusal: problem(404, `there is no host ${host}`) };
  const [node, ...others] = asked.filter(({ containers }) => containers.some((each) => each.name === name));
  if (node === undefined) return { refusal: problem(404, `${host ?? 'no host'} has no ${name}`) };
  if (others.length > 0) {
    const names = [node, ...others].map(({ hostname }) => hostname).join(', ');
    return { refusal: problem(409, `${name} is on ${names}: choose one with ?host=`) };
  }
  if (!node.reachable) return { refusal: problem(503, `${node.hostname} does not answer`) };
  return { node };
}

/** Where a program can run in `SANDBOX/PROCESS.N`, or in any running instance of `SANDBOX/PROCESS`. */
export function runningContainer(
  { nodes }: Pick<Overview, 'nodes'>,
  name: string,
  host: string | null,
): { readonly node: OverviewNode; readonly name: string } | { readonly refusal: string } {
  const asked = nodes.filter(({ id, hostname, reachable }) => reachable && [null, id, hostname].includes(host));
  const running = asked.flatMap((node) =>
    node.containers
      .filter((each) => each.phase === 'running' && (each.name === name || `${each.sandbox}/${each.process}` === name))
      .map((each) => ({ node, name: each.name })),
  );
  const [first] = running;
  if (first === undefined) return { refusal: `${name} does not run on ${host ?? 'any host'}` };
  // An instance that was chosen must be the right one. For a whole process, each instance will do.
  if (first.name === name && running.length > 1) {
    return { refusal: `${name} runs on ${running.map(({ node }) => node.hostname).join(', ')}: choose a host` };
  }
  return first;
}
