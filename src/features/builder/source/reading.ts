// The conversion of a project depends on the files beside it, and the builder gets only some of them. So client and
// builder compare the results that decide about data and secrets.
import { createHash } from 'node:crypto';
import type { Project } from '../../../apps/project/locate.ts';

type Reading = Readonly<Record<string, string>>;

function digest(value: unknown): string {
  const plain = (_: string, each: unknown): unknown => (each instanceof Map ? [...each].sort() : each);
  return createHash('sha256')
    .update(JSON.stringify(value ?? null, plain))
    .digest('hex')
    .slice(0, 16);
}

/** By a description of each part. */
export function readingOf({ kind, starter, manifest }: Project): Reading {
  const ofPrograms = [...manifest.processes, ...manifest.jobs].flatMap(({ name, keys, sealed }) => [
    [`the volumes of ${name}`, digest(keys.volumes)],
    [`the mounts of ${name}`, digest(keys.mounts)],
    [`the variables of ${name}`, digest([...(sealed?.environ.keys() ?? [])].sort())],
    ...[...(sealed?.files ?? [])].map(([path, bytes]) => [
      `the file ${path} of ${name}`,
      // A stand-in for a missing file may differ between two readings.
      sealed?.kept?.has(Buffer.from(bytes).toString()) ? 'kept' : digest(Buffer.from(bytes).toString('base64')),
    ]),
  ]);
  return Object.fromEntries([['the kind of the project', digest([kind, starter?.context])], ...ofPrograms]);
}

/** Null: both agree. */
export function disagreementText(ofClient: Reading, ofBuilder: Reading): string | null {
  const parts = Object.keys({ ...ofClient, ...ofBuilder }).filter((part) => ofClient[part] !== ofBuilder[part]);
  if (parts.length === 0) return null;
  return (
    `the builder reads the project differently from this computer. That concerns ${parts.slice(0, 5).join(', ')}. ` +
    'It cannot find a file that the project names by an absolute path or with ~. Use relative paths, ' +
    'and the version of Stellwerk that the hosts have.'
  );
}
