// PostgreSQL with a standby in another site, behind a slow link: its lag, a switch in each direction, and a takeover.

import { setTimeout as sleep } from 'node:timers/promises';
import {
  command,
  databasesObstacle,
  deploy,
  postgres,
  query,
  writeProject,
} from '../../test/soak/apps/volumes/databases.ts';
import { Writer } from '../../test/soak/apps/volumes/writer.ts';
import { clusterObstacle, DeployCluster } from '../../test/support/cluster/deploy-cluster.ts';
import { stellwerk } from '../../test/support/cluster/host.ts';
import { standbyOn } from '../../test/support/cluster/paired-sites.ts';
import { filter, Wire } from '../../test/support/cluster/sites/wide-network.ts';
import { succeed } from '../../test/support/running.ts';
import { secondsOf } from '../elapsed.ts';
import { type BenchRow, benchRow, median } from '../row.ts';
import { interruption } from '../volumes/moves.ts';
import { lagsUnderLoad, pgbench, rateIn } from '../volumes/postgres.ts';

const bench = 'datacenters';
const { app } = postgres;
const delayMs = 100;
const mbit = 20;
const loadSeconds = 120;

interface Sites {
  readonly fra: DeployCluster;
  readonly ams: DeployCluster;
}

async function pairUp({ fra, ams }: Sites): Promise<void> {
  const run = async (site: DeployCluster, line: string, input = ''): Promise<string> =>
    (await succeed(site.exec([...stellwerk, ...line.split(' '), '--to', site.entry.addr], { input }))).stdout;
  await run(fra, `sites join --name fra ${ams.entry.ip}`, JSON.parse(await run(ams, 'sites name ams --json')).key);
  await run(fra, 'sites accept ams --ask-key', JSON.parse(await run(ams, 'sites accept fra --json')).key);
}

function ready(site: DeployCluster, sinceMs = Date.now()): Promise<unknown> {
  const isReady = async (): Promise<boolean> => {
    const { lack, upTo } = (await standbyOn(site.entry, app)) ?? {};
    return lack === null && (upTo ?? 0) >= sinceMs;
  };
  return site.until('a ready standby', isReady, { limitMs: 600_000 });
}

async function* deployments({ fra, ams }: Sites): AsyncIterable<BenchRow> {
  let variant = 0;
  async function redeploy(keys: object): Promise<number> {
    const times: number[] = [];
    // A new variable replaces the instances of `web`, and leaves the database running.
    for (let round = 0; round < 3; round++)
      times.push(await secondsOf(() => deploy(fra, postgres, keys, { VARIANT: `${++variant}` })));
    return median(times);
  }
  const peer = { bench, unit: 's', peer: 'without a standby', peerValue: await redeploy({}) };
  const startMs = Date.now();
  await deploy(fra, postgres, { standby: 'ams' });
  yield benchRow({
    ...peer,
    figure: 'standby, a deployment during the first copy',
    value: await redeploy({ standby: 'ams' }),
  });
  await ready(fra, 0);
  yield benchRow({ bench, figure: 'standby, ready after', value: (Date.now() - startMs) / 1000, unit: 's' });
  filter(ams, 'drop');
  yield benchRow({ ...peer, figure: 'standby, a deployment during a cut', value: await redeploy({ standby: 'ams' }) });
  filter(ams);
  await ready(fra);
}

async function* lag({ fra, ams }: Sites): AsyncIterable<BenchRow> {
  const load = pgbench(fra, 'db', `-n -c 4 -R 200 -T ${loadSeconds}`);
  const lags = await lagsUnderLoad(ams.entry, load);
  yield benchRow({ bench, figure: 'standby, reached rate', value: rateIn(await load), unit: 'transactions/s' });
  yield benchRow({ bench, figure: 'standby, median lag', value: median(lags), unit: 's' });
  yield benchRow({ bench, figure: 'standby, longest lag', value: Math.max(...lags), unit: 's' }, { maxValue: 30 });
}

async function* switches({ fra, ams }: Sites): AsyncIterable<BenchRow> {
  const writer = new Writer(fra, postgres, 50);
  try {
    const peerValue = await interruption(writer, async () => {
      await command(fra, `apps stop ${app}`);
      await command(fra, `apps start ${app}`);
    });
    const aim = { maxValue: 15 + Math.round(peerValue * 10) / 10 };
    for (const [from, to] of [
      [fra, 'ams'],
      [ams, 'fra'],
    ] as const) {
      await ready(from);
      const value = await interruption(writer, () => command(from, `sites switch ${app} ${to}`));
      const figure = `standby, interruption of a switch to ${to}`;
      yield benchRow({ bench, figure, value, unit: 's', peer: 'stop, start', peerValue }, aim);
    }
  } finally {
    await writer.stop();
  }
}

async function* takeover({ fra, ams }: Sites): AsyncIterable<BenchRow> {
  await ready(fra);
  // The last figures of fra need a beat to arrive.
  await sleep(5_000);
  filter(ams, 'drop');
  const value = await secondsOf(async () => {
    await Promise.all([fra.entry.switchOff(), command(ams, `sites takeover ${app} --yes`)]);
    await ams.untilPasses('a write', () => query(ams.entry, postgres, 0));
  });
  yield benchRow({ bench, figure: 'standby, from the loss of a site to a write', value, unit: 's' }, { maxValue: 60 });
}

export async function standbyRows(): Promise<readonly BenchRow[]> {
  const obstacle = clusterObstacle() ?? databasesObstacle();
  if (obstacle !== null) throw new Error(obstacle);
  const [fra, ams] = [0, 1].map(() => new DeployCluster(1, undefined, { hasGateway: true })) as [
    DeployCluster,
    DeployCluster,
  ];
  const wire = new Wire('wan', 1, [fra, ams], delayMs);
  const rows: BenchRow[] = [];
  try {
    await wire.up();
    for (const site of [fra, ams]) {
      site.network.run(0, `tc qdisc add dev wan root tbf rate ${mbit}mbit burst 32kb latency 100ms`.split(' '));
      await site.start({ pool: { bytes: 2 ** 31, maxBytes: 2 ** 33 } });
    }
    await pairUp({ fra, ams });
    writeProject(fra, postgres);
    await deploy(fra, postgres);
    await fra.untilPasses('the table', () => query(fra.entry, postgres, 'create'));
    await pgbench(fra, 'db', '-i -q -s 4');
    for (const part of [deployments, lag, switches, takeover])
      for await (const row of part({ fra, ams })) rows.push(row);
    return rows;
  } catch (error) {
    process.stderr.write(`${fra.logs()}${ams.logs()}`);
    throw error;
  } finally {
    wire.stop();
    await Promise.all([fra.stop(), ams.stop()]);
  }
}
