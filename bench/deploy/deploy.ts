import { clusterObstacle, DeployCluster } from '../../test/support/cluster/deploy-cluster.ts';
import { messageOf } from '../programs.ts';
import { type BenchRow, failedRow } from '../row.ts';
import { shutting } from './doors.ts';
import { deployments, drains, hostOff, kills } from './failures.ts';
import { overhead } from './overhead.ts';
import { times } from './times.ts';
import { wake } from './wake.ts';

const parts = { times, deployments, drains, kills, overhead, door: shutting, off: hostOff, wake };

/** Each part gets a new cluster of three hosts. DEPLOY_PART selects parts; DEPLOY_ROUNDS and DEPLOY_RATE resize them. */
export async function measure(): Promise<readonly BenchRow[]> {
  const obstacle = clusterObstacle();
  if (obstacle !== null) throw new Error(obstacle);
  const names = Object.keys(parts);
  const wanted = process.env.DEPLOY_PART?.split(',') ?? names;
  if (!wanted.every((name) => names.includes(name))) throw new Error(`DEPLOY_PART: choose from ${names.join(',')}`);
  const rows: BenchRow[] = [];
  for (const [name, part] of Object.entries(parts)) {
    if (!wanted.includes(name)) continue;
    const cluster = new DeployCluster(3);
    try {
      await cluster.start();
      rows.push(...(await part(cluster)));
    } catch (error) {
      process.stderr.write(cluster.logs());
      rows.push(failedRow('deploy', name, messageOf(error)));
    } finally {
      await cluster.stop();
    }
  }
  return rows;
}
