import type { DeployInCluster } from '../../../apps/deployment/build/in-cluster.ts';
import { deploy } from '../../../apps/deployment/deploy.ts';
import type { PromoteOptions } from '../../../apps/deployment/promote.ts';
import { stageOf } from '../../../apps/model/stages.ts';
import type { RequestOptions } from '../../../apps/project/deploy-request.ts';
import { deployRequest } from '../../../apps/project/deploy-request.ts';
import type { ReleaseOptions } from './session.ts';
import { onRelease } from './session.ts';

export type DeployOptions = ReleaseOptions & RequestOptions;

const inCluster: DeployInCluster = async (opened, wish) =>
  (await import('../../../features/builder/remote-deploy.ts')).deployInCluster(opened, wish);

export function runDeploy(given: string | undefined, options: DeployOptions): Promise<void> {
  const ofStage = { ...options, stage: options.stage ?? stageOf(given ?? '')?.stage };
  return onRelease('deploy', ofStage, (_, connections) =>
    deploy(connections, deployRequest(given, options), inCluster),
  );
}

export async function runPromote(
  command: string,
  from: string,
  to: string,
  options: ReleaseOptions & PromoteOptions,
): Promise<void> {
  const { promote } = await import('../../../apps/deployment/promote.ts');
  return onRelease(command, options, (_, connections) => promote(connections, from, to, options));
}
