// Random renames, removals and new volumes under few names, while hosts and leaders come and go.
import { Violation } from './cluster.ts';
import { OrderCluster } from './order-cluster.ts';

const names = ['a', 'b', 'c'];
const actionsPerSequence = 14;

function check(cluster: OrderCluster, seen: ReadonlySet<string>): void {
  const { identities = {}, orders } = cluster.app!;
  const fail = (text: string): never => {
    throw new Violation('all hosts follow the orders', `${text}\n${JSON.stringify({ identities, orders })}`);
  };
  if (orders !== undefined) fail('an order stays open');
  for (const id of seen) {
    const [name, identity] = Object.entries(identities).find(([, each]) => each.id === id) ?? [];
    if (identity?.lost || identity?.claim) fail(`${name} is not ready`);
    for (const host of cluster.machines) {
      const wrong = cluster.namesOf(host, id).filter((each) => each !== name);
      if (wrong.length > 0) fail(`${host.name} has ${id} as ${wrong}`);
      if (name && host.pool!.of(name).some(({ volume, removedAtMs }) => volume?.id === id && removedAtMs))
        fail(`${host.name} has removed snapshots of ${name}`);
    }
  }
}

/** Returns the kinds of the accepted actions. Rejects with a Violation, whose message ends with all that has happened. */
export async function playOrderSequence(seed: number): Promise<readonly string[]> {
  const cluster = new OrderCluster(seed);
  const [accepted, seen] = [[] as string[], new Set<string>()];
  const storage = Object.fromEntries(names.map((name) => [name, { copies: 2 }]));
  async function deploy(volumes: readonly string[]): Promise<void> {
    const only = Object.fromEntries(Object.entries(storage).filter(([name]) => volumes.includes(name)));
    cluster.story.push(`deploy ${volumes}  ${(await cluster.deploy(volumes, { storage: only })).error ?? ''}`);
  }
  async function send(action: string, among: object | undefined, more: object = {}): Promise<void> {
    const volume = cluster.pick([...Object.keys(among ?? {}), ...Object.keys(among ?? {}), cluster.pick(names)]);
    const { error } = await cluster.round({ action, volume, ...more });
    cluster.story.push(`${action} ${volume} ${JSON.stringify(more)}  ${error ?? ''}`);
    if (error === undefined) accepted.push(action);
  }
  function heal(): void {
    cluster.story.push('heal');
    for (const host of cluster.machines) host.link = 'up';
  }
  /** Most actions are refused while the host of the volume is lost, so that is the rarer case. */
  function cut(): void {
    const others = cluster.machines.filter(({ name }) => !Object.values(cluster.app!.volumes).includes(name));
    const host = cluster.pick([...others, ...others, ...cluster.machines]);
    host.link = 'cut';
    cluster.story.push(`${host.name} is cut off`);
  }
  const actions = [
    () => send('rename-volume', cluster.app!.volumes, { to: cluster.pick(names) }),
    () => send('remove-volume', cluster.app!.volumes),
    () => send('unremove-volume', cluster.app!.removals),
  ];
  const events = [
    ...actions,
    ...actions,
    ...actions.slice(0, 1),
    async () => [await deploy([cluster.pick(names)]), await deploy([])],
    () => cluster.restartAgent(cluster.pick(cluster.machines)),
    // The first host leads whenever it is there.
    () => {
      heal();
      if (cluster.below(4) > 0) cut();
    },
  ];
  try {
    await deploy(['a', 'b']);
    await deploy([]);
    cluster.lag = cluster.pick([0, 0.3]);
    cut();
    for (let count = 0; count < actionsPerSequence; count++) {
      for (const { id } of Object.values(cluster.app!.identities!)) seen.add(id);
      await cluster.pick(events)();
      await cluster.pass(cluster.pick([0, 0, 1, 3, 6]));
    }
    heal();
    cluster.lag = 0;
    await cluster.pass(10);
    check(cluster, seen);
    // A program that starts with a volume checks that it has all writes.
    for (const name of Object.keys(cluster.app!.volumes)) await deploy([name]);
    return accepted;
  } catch (error) {
    (error as Error).message += `\nseed ${seed}:\n${cluster.story.join('\n')}`;
    throw error;
  }
}
