// Random moves, deployments and faults of hosts with pools. At most one host has a fault at a time.
import { type Defects, Violation } from './cluster.ts';
import type { Machine } from './machine.ts';
import { PoolCluster } from './pool-cluster.ts';

const actionsPerSequence = 8;

function actionsOf(cluster: PoolCluster, deploy: () => Promise<unknown>) {
  const tell = (text: string): unknown => cluster.story.push(text);
  const someHost = (): Machine => (cluster.below(4) > 0 && cluster.home('data')) || cluster.pick(cluster.machines);
  function heal(): void {
    for (const host of cluster.machines) [host.link, host.isSuspended] = ['up', false];
    cluster.agentless.clear();
  }
  const fault = (name: string, strike: (host: Machine) => unknown) => async () => {
    if (cluster.connected.length < 3) return;
    const host = someHost();
    tell(`${name}: ${host.name}`);
    host.link = 'cut';
    strike(host);
    if (cluster.below(3) === 0) actions.jump();
    await cluster.pass(cluster.pick([1, 4, 16, 16]));
  };
  async function move(more: object): Promise<void> {
    const answer = await cluster.round({ action: 'move', process: 'db', careful: true, off: cluster.off, ...more });
    tell(`move ${JSON.stringify(more)}  ${answer.error ?? answer.note ?? ''}`);
  }
  const actions = {
    partition: fault('partition', () => {}),
    pause: fault('pause of the agent', (host) => cluster.agentless.add(host)),
    suspend: fault('suspend', (host) => Object.assign(host, { isSuspended: true })),
    reboot: fault('reboot without a network', (host) => host.reboot()),
    heal: () => [tell('heal'), heal()],
    jump(): void {
      const stepMs = cluster.pick([-3_600_000, 3_600_000]);
      tell(`the clock jumps by ${stepMs}`);
      cluster.nowMs += stepMs;
    },
    move: () => move({ host: cluster.pick(cluster.machines).name }),
    recover: () => move({}),
    deploy: async () => [tell('deploy'), await deploy()],
  };
  return { actions, heal };
}

/** Returns the number of automatic failovers. Rejects with a Violation, whose message ends with all that has happened. */
export async function playPoolSequence(seed: number, defects: Defects = {}): Promise<number> {
  const cluster = new PoolCluster(seed, defects);
  const volumes = seed % 3 === 2 ? ['data', 'store'] : ['data'];
  const settings = { copies: 1 + cluster.below(2), ...(seed % 4 < 3 && { failover: 'auto' }) };
  const deploy = () =>
    cluster.deploy(volumes, { storage: Object.fromEntries(volumes.map((name) => [name, settings])) });
  const { actions, heal } = actionsOf(cluster, deploy);
  const names = [...Object.keys(actions), 'heal', 'heal', 'move', 'move'] as (keyof typeof actions)[];
  try {
    cluster.roundMs = 4_000;
    await deploy();
    [cluster.lag, cluster.breaks] = [cluster.pick([0, 0.3]), cluster.pick([0, 0.2])];
    for (let count = 0; count < actionsPerSequence; count++) {
      await actions[cluster.pick(names)]();
      await cluster.pass(cluster.below(8));
    }
    heal();
    [cluster.lag, cluster.breaks] = [0, 0];
    const isWell = (): boolean =>
      volumes.every((name) => {
        const { copies = {}, moving, formers } = cluster.app!.identities![name]!;
        const hasCopies = Object.values(copies).filter((each) => each === 'current').length === settings.copies;
        return (
          hasCopies &&
          !moving &&
          !formers &&
          cluster
            .holders(name)
            .map((each) => each.name)
            .join() === cluster.app!.volumes[name]
        );
      });
    for (let rounds = 0; rounds < 2 || !isWell(); rounds++) {
      if (rounds > 60) throw new Violation('it recovers by itself', JSON.stringify(cluster.app));
      await cluster.round();
    }
    return cluster.failovers;
  } catch (error) {
    (error as Error).message += `\nseed ${seed}:\n${cluster.story.join('\n')}`;
    throw error;
  }
}
