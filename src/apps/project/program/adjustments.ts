// Converts the keys of manifest/container-keys.ts to those of a container config.
import { errorText } from '../../../base/error-text.ts';
import { hostPlaceholder } from '../../../lithos/doors/api.ts';
import { userIds } from '../../../oci/user.ts';
import { appId } from '../../model/app-sandbox.ts';
import { type Program, unlimitedMemory } from '../../model/release.ts';
import { hostGateway } from '../manifest/container-keys.ts';
import { processKeys } from '../manifest/keys.ts';
import type { ProgramDraft } from './input.ts';

/** Omits what the manifest does not set, so that the user's config applies. */
export function adjustments(input: ProgramDraft): Readonly<Record<string, unknown>> {
  const { declared, source, choose } = input;
  const { keys } = declared;
  return {
    ...(keys.readOnlyRoot && choose('read-only-root') && source.mode === 'image' && { 'read-only-root': true }),
    ...(keys.pidsLimit && { 'pids-limit': choose('pids-limit') }),
    ...(keys.ulimits && { rlimits: Object.fromEntries(choose('ulimits') ?? []) }),
    ...(keys.hostname && { hostname: choose('hostname') }),
    ...(keys.extraHosts && {
      'extra-hosts': Object.fromEntries([...(choose('extra-hosts') ?? [])].map(withPlaceholder)),
    }),
  };
}

function withPlaceholder([name, addresses]: readonly [string, readonly string[]]): readonly [
  string,
  readonly string[],
] {
  return [name, addresses.map((address) => (address === hostGateway ? hostPlaceholder : address))];
}

export function furtherGroups({ declared, tree, project, choose }: ProgramDraft): readonly number[] {
  try {
    return ((declared.keys.groups && choose('groups')) ?? []).map((group) =>
      appId(userIds(`0:${group}`, (file) => tree.read(file)?.toString() ?? '')?.gid ?? 0),
    );
  } catch (error) {
    throw project.manifest.errorAt(declared.pathOf('groups'), `not usable with this image: ${errorText(error)}`);
  }
}

export interface Memory {
  readonly limit: number;
  readonly fields: Pick<Program, 'memory' | 'memoryLimit'>;
}

export function memoryOf({ declared: { keys }, own, choose }: ProgramDraft): Memory {
  const max = typeof keys.memoryLimit === 'number' ? keys.memoryLimit : Number.POSITIVE_INFINITY;
  const memory = choose('memory', [[own.memoryLimit, own.file]], Math.min(processKeys.memory.default, max));
  const limit = (keys.memoryLimit && choose('memory-limit')) || memory;
  return {
    limit: limit === 'none' ? unlimitedMemory : limit,
    fields: { memory, ...(limit !== memory && { memoryLimit: limit }) },
  };
}

/**
 * The weight of an instance when the processors are busy. A reserved core weighs as much as 100 instances without a
 * reservation.
 */
export function cpuShares(reserved: number | null, limit: number | null): number {
  if (reserved === null) return Math.round(Math.min(0.1, limit ?? 0.1) * 1024);
  return Math.min(262_144, Math.round(reserved * 10_240));
}
