import { Command } from 'commander';
import { exitCodes } from '../base/exit-codes.ts';
import { VaggaRefusal } from '../base/refusal.ts';
import type { SourcePlaces } from '../build/download.ts';
import { namedContainer } from '../config/named-container.ts';
import { loadLock, lockName, saveLock } from '../lock/lock-file.ts';
import type { Lockable } from '../lock/pinned.ts';
import { proxyVariables } from '../run/environment.ts';
import type { BuiltIn, BuiltInContext } from './built-in.ts';
import { type Answers, changeText, lockProblems, nextLock } from './lock/change.ts';
import { lockablesOf } from './lock/lockables.ts';
import { type Entry, entryIn, resolveEntry, sumOfAddress } from './lock/resolve.ts';

interface LockFlags {
  readonly check?: true;
  readonly offline?: true;
  readonly update?: true;
}

export const lockBuiltIn: BuiltIn = {
  summary: `write ${lockName}: exact digests of what builds fetch`,
  command: (context) =>
    new Command('_lock')
      .argument('[containers...]', 'containers whose entries are written or updated (default: all)')
      .option('--update', 'query every source again and lock its current content')
      .option('--check', 'change nothing; exit 1 if the lock, vagga.yaml and the sources do not agree')
      .option('--offline', 'with --check: do not query the sources')
      .action(async (names: readonly string[], flags: LockFlags) => {
        if (flags.check === true && flags.update === true) {
          throw new VaggaRefusal('arguments', '--check and --update; expected one of the two');
        }
        if (flags.offline === true && flags.check !== true)
          throw new VaggaRefusal('arguments', '--offline requires --check');
        const { project } = context;
        for (const name of names) namedContainer(project, name);
        if (flags.check === true) context.end(await check(context, names, flags.offline === true));
        else await write(context, names, flags.update === true);
      }),
};

function allOf({ project }: BuiltInContext): ReadonlyMap<string, Lockable> {
  return lockablesOf(project, [...project.containers.keys()]);
}
function selected(context: BuiltInContext, names: readonly string[]): ReadonlyMap<string, Lockable> {
  return names.length === 0 ? allOf(context) : lockablesOf(context.project, names);
}

async function write(context: BuiltInContext, names: readonly string[], update: boolean): Promise<void> {
  const { project, print, place } = context;
  const lock = loadLock(project.root);
  const asked = new Map(
    [...selected(context, names)].filter(([, lockable]) => update || entryIn(lock, lockable) === null),
  );
  const answers = await answersOf(asked, (lockable) => resolveEntry(placesOf(context), lockable, update));
  const next = nextLock(lock, allOf(context).values(), answers);
  for (const change of next.changes) print(`${change.kind === 'gone' ? 'removed' : 'locked'} ${changeText(change)}\n`);
  const { downloads, git, images } = next.lock;
  const entries = downloads.size + git.size + images.size;
  if (next.changes.length > 0) saveLock(project.root, next.lock);
  place.tell(
    next.changes.length > 0
      ? `${lockName} has ${entries} ${entries === 1 ? 'entry' : 'entries'}`
      : entries === 0
        ? `nothing to lock: no step fetches anything without its digest`
        : `${lockName} is as it was, with ${entries} ${entries === 1 ? 'entry' : 'entries'}`,
  );
}

async function check(context: BuiltInContext, names: readonly string[], offline: boolean): Promise<number> {
  const { project, print, place } = context;
  const lock = loadLock(project.root);
  const wanted = selected(context, names);
  const answers = offline
    ? new Map<string, Entry | null>()
    : await answersOf(wanted, (lockable) =>
        lockable.kind === 'download'
          ? sumOfAddress(placesOf(context), lockable.url)
          : resolveEntry(placesOf(context), lockable, true),
      );
  // If containers are named, ignore the entries of the others.
  const problems = lockProblems(lock, wanted.values(), answers).filter(
    ({ kind }) => kind !== 'gone' || names.length === 0,
  );
  for (const problem of problems) print(`${changeText(problem)}\n`);
  if (problems.length === 0) return exitCodes.ok;
  place.tell(
    `${lockName} does not agree: "vagga _lock" adds and removes entries, "vagga _lock --update" takes changes`,
  );
  return exitCodes.failed;
}

async function answersOf(
  lockables: ReadonlyMap<string, Lockable>,
  ask: (lockable: Lockable) => Promise<Entry | null>,
): Promise<Answers> {
  const answers = new Map<string, Entry | null>();
  for (const [key, lockable] of lockables) {
    try {
      answers.set(key, await ask(lockable));
    } catch (error) {
      throw new VaggaRefusal('launcher', (error as Error).message);
    }
  }
  return answers;
}

function placesOf({ project, place }: BuiltInContext): SourcePlaces {
  const { settings, store } = place;
  return {
    project: project.root,
    cache: store.cache,
    externalVolumes: settings.externalVolumes,
    environment: settings.proxyEnvVars ? proxyVariables(process.env) : new Map(),
    lock: loadLock(project.root),
  };
}
