import type { NumberRange } from '../../config/ids.ts';
import { noLock } from '../lock/lock-file.ts';
import { noCache } from './cache.ts';
import type { Field } from './field.ts';
import type { VersionedProject, VersionOptions } from './options.ts';
import { hashSteps, type StepContext } from './steps.ts';
import { openStream, type VersionStream } from './stream.ts';

export type Version =
  | {
      readonly kind: 'known';
      /** BLAKE2b-512, 128 hex digits. */
      readonly hash: string;
      /** The first 8 digits. */
      readonly short: string;
      readonly fields: readonly Field[];
    }
  /** The version is known only after another container or file has been created. */
  | { readonly kind: 'not-ready'; readonly reason: string }
  | { readonly kind: 'failed'; readonly reason: string };

/** The version of a container: a hash of its recipe and of the project's files that go into it. */
export async function versionOf(project: VersionedProject, name: string, options: VersionOptions): Promise<Version> {
  const container = project.containers.get(name);
  if (container === undefined) return { kind: 'failed', reason: `container ${JSON.stringify(name)} does not exist` };
  const { threads, details = false, cache = noCache } = options;
  const stream = openStream({ threads, details, cache });
  idRanges(stream, 'uids', container.uids);
  idRanges(stream, 'gids', container.gids);
  const warned = new Set<string>();
  const context: StepContext = {
    project,
    stream,
    threads,
    uidMap: options.uidMap ?? [],
    gidMap: options.gidMap ?? [],
    builtRoot: options.builtRoot,
    subConfig: options.subConfig,
    dockerfile: options.dockerfile,
    lock: options.lock ?? noLock,
    warn(message) {
      if (!warned.has(message)) options.warn?.(message);
      warned.add(message);
    },
  };
  const stop = await hashSteps(context, container.setup, { prefix: '', within: [name] });
  if (stop !== null) return stop;
  if (container.dataDirs.length > 0) stream.own('data_dirs', container.dataDirs);
  const hash = stream.finish().toString('hex');
  return { kind: 'known', hash, short: hash.slice(0, 8), fields: stream.fields };
}

/** The end of a range is hashed as an exclusive bound. */
function idRanges(stream: VersionStream, key: string, ranges: readonly NumberRange[]): void {
  stream.own(
    key,
    ranges.map(({ first, last }) => `${first}-${last + 1}`),
  );
}
