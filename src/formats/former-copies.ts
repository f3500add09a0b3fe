// The scheduler of version 0.5.0 has not recorded which stages have copied data. Their volumes tell.

interface StoredStage {
  readonly name: string;
  readonly copied?: unknown;
  readonly identities?: Readonly<Record<string, { readonly generation: number }>>;
}

/** By `APP/VOLUME`, with the oldest snapshot first. */
type KeptVolumes = Readonly<Record<string, { readonly snapshots: readonly { readonly reason: string }[] }>>;

/** Whether the first data of a stage without a record was imported. The pool keeps that snapshot for at least a week. */
export function hasUnrecordedCopy({ name, copied, identities = {} }: StoredStage, volumes: KeptVolumes): boolean {
  const isImported = ([volume, { generation }]: readonly [string, { readonly generation: number }]): boolean =>
    generation === 1 && volumes[`${name}/${volume}`]?.snapshots[0]?.reason === 'import';
  return copied === undefined && Object.entries(identities).some(isImported);
}
