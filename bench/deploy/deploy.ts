import { clusterObstacle, DeployCluster } from '../../test/support/cluster/deploy-cluster.ts';
import { chosenParts } from '../parts.ts';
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
  const wanted = chosenParts('DEPLOY_PART', Object.keys(parts));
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
