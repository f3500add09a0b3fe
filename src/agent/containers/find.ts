import { appOfSandbox } from '../../apps/model/names.ts';
import { refusalFor } from '../../http/access/rights.ts';
import { type HttpRequest, type JsonReply, problem, type Refusal, RequestFailure } from '../../http/route.ts';
import type { Overview, OverviewNode } from '../overview/api.ts';

/** For a route with `byRole`: admits the tokens for the app of the containers `SANDBOX[/…]`. */
export function requireOwnApp(grant: HttpRequest['grant'], name: string, refusalOf = refusalFor): void {
  const [sandbox = ''] = name.split('/');
  const refusal = refusalOf(grant, appOfSandbox(sandbox));
  if (refusal !== null) throw new RequestFailure(403, refusal);
}

/**
 * Finds the node that runs `SANDBOX/PROCESS.N`. Returns an error reply unless there is exactly one. `host` is a host
 * name, an id or null.
 */
export function nodeWith(
  { nodes }: Pick<Overview, 'nodes'>,
  name: string,
  host: string | null,
): { readonly node: OverviewNode } | { readonly refusal: JsonReply<Refusal> } {
  const asked = host === null ? nodes : nodes.filter(({ id, hostname }) => id === host || hostname === host);
  if (asked.length === 0) return { refusal: problem(404, `there is no host ${host}`) };
  const [node, ...others] = asked.filter(({ containers }) => containers.some((each) => each.name === name));
  if (node === undefined) {
    const dead = asked.find(({ lastContainers }) => lastContainers?.some((each) => each.name === name));
    if (dead !== undefined) return { refusal: problem(503, `${dead.hostname} does not answer`) };
    return { refusal: problem(404, `${host ?? 'no host'} has no ${name}`) };
  }
  if (others.length > 0) {
    const names = [node, ...others].map(({ hostname }) => hostname).join(', ');
    return { refusal: problem(409, `${name} is on ${names}: choose one with ?host=`) };
  }
  if (!node.reachable) return { refusal: problem(503, `${node.hostname} does not answer`) };
  return { node };
}

/** Finds the running container `SANDBOX/PROCESS.N`, or any running instance of `SANDBOX/PROCESS`. */
export function runningContainer(
  { nodes }: Pick<Overview, 'nodes'>,
  name: string,
  host: string | null,
): { readonly node: OverviewNode; readonly name: string } | { readonly refusal: string } {
  // A busy host may have missed the request for its report. Its tree refuses a container that does not run.
  const named = nodes.find(({ id, hostname }) => host === id || host === hostname);
  if (named !== undefined && (!named.reachable || named.treeRunning === null)) {
    const isExact = named.liveness !== 'dead' && /\.\d+$/.test(name);
    return isExact ? { node: named, name } : { refusal: `${named.hostname} does not answer` };
  }
  const asked = nodes.filter(({ id, hostname, reachable }) => reachable && [null, id, hostname].includes(host));
  const running = asked.flatMap((node) =>
    node.containers
      // The tree wakes a container for a session.
      .filter(({ phase }) => phase === 'running' || phase === 'asleep')
      .filter((each) => each.name === name || `${each.sandbox}/${each.process}` === name)
      .map((each) => ({ node, name: each.name })),
  );
  const [first] = running;
  if (first === undefined) return { refusal: `${name} does not run on ${host ?? 'any host'}` };
  // A named instance must be unambiguous. If only the process is named, any instance will do.
  if (first.name === name && running.length > 1) {
    return { refusal: `${name} runs on ${running.map(({ node }) => node.hostname).join(', ')}: choose a host` };
  }
  return first;
}
