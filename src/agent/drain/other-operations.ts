// An upgrade or a load acts on the host where it has begun. A move in between would leave its new volume or its snapshot there.
import type { AppView } from '../../apps/model/api.ts';
import { clockOf } from '../../client/clock.ts';
import { PartlyDone } from '../../client/exits.ts';
import { poll } from '../../client/poll.ts';
import type { OperationSummary } from '../operations/api.ts';
import { runningOperations } from '../operations/client.ts';
import type { Drain } from './context.ts';

const askEveryMs = 1_000;

/** Those of the apps that have a volume on the host in `apps`. */
async function runningOn({ cluster, host }: Drain, apps: readonly AppView[]): Promise<readonly OperationSummary[]> {
  const names = apps.flatMap(({ name, storage }) => (storage.some((each) => each.host === host) ? name : []));
  return names.length === 0 ? [] : (await runningOperations(cluster)).filter(({ app }) => app && names.includes(app));
}

function refuse(host: string, running: readonly OperationSummary[]): void {
  if (running.length === 0) return;
  const lines = running.map(({ title, id }) => `"${title}" has not ended. See:  stellwerk operations follow ${id}`);
  throw new PartlyDone([...lines, `${host} stays drained, but is not empty. Repeat the drain after that.`].join('\n'));
}

/** Returns whether it has waited. Throws at the deadline. */
export async function awaitOperations(drain: Drain, apps: readonly AppView[]): Promise<boolean> {
  const { cluster, host, deadlineMs, print } = drain;
  const first = await runningOn(drain, apps);
  if (first.length === 0) return false;
  const operations = first.map(({ id }) => id);
  print({ host, operations }, ...first.map(({ title }) => `The drain waits for "${title}".`));
  const look = () => runningOn(drain, apps);
  refuse(host, await poll(clockOf(cluster), deadlineMs, look, (running) => running.length === 0, askEveryMs));
  return true;
}

/** One that has begun during the drain may have no container at the moment, and start one later. */
export async function requireNoOperation(drain: Drain, apps: readonly AppView[]): Promise<void> {
  refuse(drain.host, await runningOn(drain, apps));
}
