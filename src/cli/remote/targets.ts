// Decides which agents a command uses.

import { plainNamePattern } from '../../apps/model/names.ts';
import { stageOf } from '../../apps/model/stages.ts';
import type { AppIdentity } from '../../apps/project/candidates.ts';
import { clusterOf } from '../../apps/project/stages/select.ts';
import { UsageError } from '../../client/exits.ts';
import { hasLocalAgent } from '../../client/local-agent.ts';
import { localAgent } from '../../client/target.ts';
import { plainText } from '../../terminal/plain.ts';
import { hasKnown, readKnown } from './clusters/file.ts';
import { type Known, type KnownCluster, named, nothingKnown } from './clusters/known.ts';
import type { Preference } from './options.ts';

export interface Choice {
  /** Empty: the agent of this host. */
  readonly listed: readonly string[];
  /** For standard error. */
  readonly note: string | null;
}

/**
 * `listed` is `cluster` of the project, or the mistake in its manifest. The commands of apps always use the project's
 * cluster. Scripts on a host run the other commands without --to, in any folder. So these say which cluster they use,
 * and those that change something never leave a host that has an agent.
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

export interface Destination {
  /** Empty: --to as it was given, or else the agent of this host. */
  readonly targets: readonly string[];
  /** The cluster of the targets, if this computer knows it. */
  readonly known?: KnownCluster;
  /** The addresses that the project itself names. They are used whatever is remembered about them. */
  readonly written: readonly string[];
  /** A note has told the user about it, or there is no choice. */
  readonly isEvident: boolean;
  /** Set if a command without options would go elsewhere: the value for its --to. */
  readonly detour?: string;
  /** The stage whose own cluster this is. */
  readonly stage?: string;
}

/** Replaces the name of a cluster with its hosts. The addresses of a known cluster get its other hosts as spares. */
export function expanded(listed: readonly string[], known: Known): Omit<Destination, 'isEvident'> {
  const cluster = listed.length === 1 ? named(known, listed[0] ?? '') : undefined;
  if (cluster !== undefined) return { targets: cluster.hosts, known: cluster, written: [] };
  const around = known.clusters.find(({ hosts }) => listed.every((target) => hosts.includes(target)));
  if (around === undefined) return { targets: listed, written: listed };
  return { targets: [...new Set([...listed, ...around.hosts])], known: around, written: listed };
}

export interface Wish {
  readonly to?: string | undefined;
  readonly stage?: string | undefined;
  /** The app of the first argument, which may be a stage such as shop_staging. */
  readonly namedApp?: string | undefined;
}

/** `ofProject` replaces `cluster` of the project in this folder. Throws a UsageError. */
export async function destinationOf(
  wish: Wish,
  preference: Preference,
  ofProject: readonly string[] = [],
): Promise<Destination> {
  const { to } = wish;
  if (to !== undefined) {
    const all = knownFor([to]);
    const known = named(all, to);
    if (known === undefined) return { targets: [], written: [], isEvident: true };
    const isDetour = to !== all.current || (all.clusters.length > 1 && (await projectLeadsAwayFrom(known)));
    return { targets: known.hosts, known, written: [], isEvident: false, ...(isDetour && { detour: to }) };
  }
  const { listed, note } = ofProject.length > 0 ? { listed: ofProject, note: null } : await choiceOf(preference, wish);
  if (note !== null) process.stderr.write(plainText([note]));
  if (listed.length > 0) {
    const stage = await stageWith(listed, wish);
    const ofStage = stage !== undefined && { stage, detour: listed[0] ?? '' };
    return { ...expanded(listed, knownFor(listed)), isEvident: note !== null, ...ofStage };
  }
  const here = { targets: [], written: [], isEvident: note !== null || !hasKnown() };
  // Scripts on a host rely on its agent.
  if (here.isEvident || (await hasLocalAgent())) return here;
  const known = readKnown();
  const current = named(known, known.current);
  if (current !== undefined) return { targets: current.hosts, known: current, written: [], isEvident: false };
  if (known.clusters.length === 0) return here;
  const names = known.clusters.map(({ name }) => name).join(', ');
  throw new UsageError(`name one of ${names} with --to, or choose it for all commands:  stellwerk clusters use NAME`);
}

async function projectLeadsAwayFrom({ name, hosts }: KnownCluster): Promise<boolean> {
  const project = await currentProject().catch(() => null);
  const [first = name] = project === null ? [] : clusterOf(project, undefined);
  return first !== name && !hosts.includes(first);
}

/** The stage of the command, if `listed` is not the cluster of production. */
async function stageWith(listed: readonly string[], { stage, namedApp = '' }: Wish): Promise<string | undefined> {
  const name = stage ?? stageOf(namedApp)?.stage;
  const project = name === undefined ? null : await currentProject().catch(() => null);
  return project === null || project.cluster.join() === listed.join() ? undefined : name;
}

/** A damaged file stops only the commands that may name a cluster in it. */
function knownFor(words: readonly string[]): Known {
  try {
    return readKnown();
  } catch (error) {
    if (words.length === 1 && plainNamePattern.test(words[0] ?? '')) throw error;
    return nothingKnown;
  }
}

async function choiceOf(preference: Preference, { stage, namedApp = '' }: Wish): Promise<Choice> {
  const own = stageOf(namedApp);
  const listed = await currentProject().then(
    (project) =>
      project === null ? [] : clusterOf(project, stage ?? (own?.app === project.name ? own.stage : undefined)),
    (error: UsageError) => error,
  );
  const agentMatters =
    listed instanceof UsageError ? preference !== 'project' : preference === 'this-host' && listed.length > 0;
  const choice = chooseTargets(preference, listed, agentMatters && (await hasLocalAgent()));
  if (choice instanceof UsageError) throw choice;
  return choice;
}

/** Read only if needed, so that a broken manifest does not block a command that names cluster and app. */
export async function currentProject(): Promise<AppIdentity | null> {
  const { appIn } = await import('../../apps/project/candidates.ts');
  try {
    return await appIn(process.cwd());
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
}
