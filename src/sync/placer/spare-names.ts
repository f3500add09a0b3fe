// Spares are among the incoming trees. Their names begin with that of their image's tree.

/** A spare that is being made or changed. After a crash, it is useless. */
export function draftName(tree: string): string {
  return `${tree}.draft`;
}

/** A spare that is complete and on the disk. Its files were hashed after `hashedMs`. */
export function spareName(tree: string, hashedMs: number): string {
  return `${tree}.spare-${hashedMs}`;
}

/** Null: it is neither a spare nor a draft. `hashedMs` is null for a draft. */
export function readSpareName(name: string): { readonly tree: string; readonly hashedMs: number | null } | null {
  const [, tree, time] = /^(.+)\.(?:draft|spare-(\d+))$/.exec(name) ?? [];
  return tree === undefined ? null : { tree, hashedMs: time === undefined ? null : Number(time) };
}
