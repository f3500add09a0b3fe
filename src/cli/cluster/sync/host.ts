import { fstatSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { AgentOptions } from '../../../agent/options/agent.ts';
import { nameProcess } from '../../../base/process-name.ts';
import { loadShares } from '../../../sync/placer/config.ts';
import { runPlacer } from '../../../sync/placer/serve.ts';
import type { PlacerSettings } from '../../../sync/protocols.ts';

export interface HostOptions extends Partial<PlacerSettings> {
  readonly configDir: string;
}

/** The placer reads the agent's options itself, because it must not take the agent's word for them. */
export async function hostSettings(options: HostOptions): Promise<PlacerSettings> {
  const isComplete = [options.syncDir, options.lithosMaster, options.clusterName].every((value) => value !== undefined);
  const { syncDir, lithosMaster, clusterName } = {
    ...(isComplete ? {} : await agentSettings(options.configDir)),
    ...options,
  } as PlacerSettings;
  return { syncDir: resolve(syncDir), lithosMaster: resolve(lithosMaster), clusterName };
}

async function agentSettings(configDir: string): Promise<AgentOptions> {
  const agent = (await import('../../../agent/commands.ts')).agentCommand();
  const problems = (await import('../../../agent/options/file.ts')).applyOptionsFile(
    agent,
    join(configDir, 'verwalter.yaml'),
  );
  if (problems.length > 0) throw new Error(problems.join('\n'));
  return agent.opts<AgentOptions>();
}

export async function check(options: HostOptions): Promise<number> {
  const settings = await hostSettings({ clusterName: '', ...options });
  const configs = loadShares(settings);
  const problems = new Set(configs.flatMap((config) => config.problems));
  for (const problem of problems) process.stderr.write(`${problem}\n`);
  for (const { name, share } of configs) {
    process.stdout.write(
      `/${name}: ${share === null ? 'unusable' : `${share.directory}, ${share.keys.size} upload key(s)`}\n`,
    );
  }
  if (configs.length === 0) process.stdout.write(`no share: ${settings.syncDir}/configs has no file NAME.yaml\n`);
  return problems.size === 0 ? 0 : 1;
}

export async function place(options: HostOptions): Promise<number> {
  if (!fstatSync(3).isSocket()) throw new Error('stellwerk-sync.socket or the agent starts this command');
  nameProcess('sync-placer');
  runPlacer(await hostSettings(options));
  return 0;
}
