// Decides which agents a command uses if --to is not given.

import { UsageError } from '../../client/exits.ts';
import { hasLocalAgent } from '../../client/local-agent.ts';
import { localAgent } from '../../client/target.ts';
import { plainText } from '../../terminal/plain.ts';
import type { Preference } from './options.ts';

export interface Choice {
  /** Empty: the agent of this host. */
  readonly listed: readonly string[];
  /** For standard error. */
  readonly note: string | null;
}

/**
 * `listed` is `cluster` of the project, or the mistake in its manifest. The commands of apps always use the project's
 * cluster. The other commands used the agent of this host up to version 0.2.0, and scripts may rely on that. So they
 * say which cluster they use, and those that change something never leave a host that has an agent.
 */
export function chooseTargets(
  preference: Preference,
  listed: readonly string[] | UsageError,
  hasAgent: boolean,
): Choice | UsageError {
  if (listed instanceof UsageError) {
    if (preference === 'project' || !hasAgent) return listed;
    return { listed: [], note: 'Using the agent of this host, because stellwerk.yaml cannot be read.' };
  }
  if (preference === 'project' || listed.every((target) => target === localAgent)) return { listed, note: null };
  if (preference === 'this-host' && hasAgent)
    return {
      listed: [],
      note: `Using the agent of this host. For the cluster of stellwerk.yaml, add: --to ${listed[0]}`,
    };
  return { listed, note: `Using the cluster of stellwerk.yaml: ${listed.join(', ')}` };
}

/** The targets for a command without --to; empty for the agent of this host. Throws a UsageError. */
export async function defaultTargets(preference: Preference): Promise<readonly string[]> {
  const listed = await currentProject().then(
    (project) => project?.cluster ?? [],
    (error: UsageError) => error,
  );
  const agentMatters =
    listed instanceof UsageError ? preference !== 'project' : preference === 'this-host' && listed.length > 0;
  const choice = chooseTargets(preference, listed, agentMatters && (await hasLocalAgent()));
  if (choice instanceof UsageError) throw choice;
  if (choice.note !== null) process.stderr.write(plainText([choice.note]));
  return choice.listed;
}

/** Read only if needed, so that a broken manifest does not block a command that names cluster and app. */
export async function currentProject(): Promise<{ readonly name: string; readonly cluster: readonly string[] } | null> {
  const { appIn } = await import('../../apps/project/candidates.ts');
  try {
    return await appIn(process.cwd());
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
}
