// What a user waits for, in seconds.
import { setTimeout as sleep } from 'node:timers/promises';
import { launchBeside, logIn } from '../../test/packages/browser.ts';
import { until } from '../../test/support/until.ts';
import { secondsOf } from '../elapsed.ts';
import { median } from '../row.ts';
import { type FleetCluster, patiently } from './cluster.ts';

export interface Deployments {
  readonly change: number;
  readonly first: number;
}

export interface Waits extends Deployments {
  readonly status: number;
  readonly logs: number;
  readonly page: number;
}

const rounds = Number(process.env.FLEET_ROUNDS ?? 5);
/** The old instances of the previous deployment have ended by then. */
const pauseMs = 4_000;

async function medianOf(what: string, measure: (round: number) => Promise<number>): Promise<number> {
  const values: number[] = [];
  for (let round = 0; round < rounds; round++) values.push(await measure(round));
  process.stderr.write(`fleet: ${what}: ${values.map((each) => each.toFixed(2)).join(', ')} s\n`);
  return median(values);
}

/** From the command to the first answer of the new release. */
async function deployment(cluster: FleetCluster, app: string): Promise<number> {
  const deploy = cluster.prepare(app, `${app} ${Date.now()}`);
  await sleep(pauseMs);
  const answered = () => until(() => cluster.answers(app), { ...patiently, what: `the new page of ${app}` });
  const [seconds] = await Promise.all([secondsOf(answered), deploy()]);
  return seconds;
}

async function pageOfApps(cluster: FleetCluster): Promise<number> {
  const { booted } = cluster.entry;
  const token = (await booted.must(`stellwerk users add reader${cluster.apps.length} 2> /dev/null`)).trim();
  const browser = await launchBeside(booted);
  try {
    const page = await browser.newPage();
    const shown = () =>
      page
        .getByText(`${cluster.apps.at(-1)}.apps.test`)
        .first()
        .waitFor();
    await logIn(page, '/apps', token);
    await shown();
    return await medianOf('the page of apps', () => secondsOf(() => page.reload({ waitUntil: 'commit' }).then(shown)));
  } finally {
    await browser.close();
  }
}

export async function measureWaits(cluster: FleetCluster): Promise<Waits> {
  return {
    status: await medianOf('status', () => secondsOf(() => cluster.run('status'))),
    logs: await medianOf('logs', () => secondsOf(() => cluster.run('logs app1'))),
    page: await pageOfApps(cluster),
    ...(await measureDeployments(cluster)),
  };
}

export async function measureDeployments(cluster: FleetCluster): Promise<Deployments> {
  return {
    change: await medianOf('one changed file', () => deployment(cluster, 'app1')),
    first: await medianOf('a first deployment', async (round) => {
      const app = `new${cluster.apps.length}-${round}`;
      const seconds = await deployment(cluster, app);
      await cluster.remove(app);
      return seconds;
    }),
  };
}
