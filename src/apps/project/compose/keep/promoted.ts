// The record of a promoted release: its images and settings are those of the stage, and its sealed values those of the target.
import type { Program, Release, SourceEnv, VariableRecord } from '../../../model/release.ts';
import { inOrder } from './record.ts';
import { projectVariables } from './restored.ts';

function hasSealedValues({ processes }: Release): boolean {
  return Object.values(processes).some(({ sealed, sealedWords, secretFiles }) => sealed || sealedWords || secretFiles);
}

/** Null if the release of a stage may have sealed values of production, which no later release must keep. */
export function ifOwnValues(serving: Release | null): Release | null {
  const has = ({ sealed, sealedWords, secretFiles = {} }: Program): boolean =>
    Boolean(sealed || sealedWords) || Object.values(secretFiles).some((file) => file.sealed !== undefined);
  return serving?.sourceEnv?.isOwn || !Object.values(serving?.processes ?? {}).some(has) ? serving : null;
}

/** `old` serves in the target. */
export function promotedRecord(ofStage: SourceEnv | undefined, old: Release | null): SourceEnv | undefined {
  // A record without the sealed variables would end the guess that keeps them.
  if (old !== null && old.sourceEnv === undefined && hasSealedValues(old)) return undefined;
  const { shell: oldShell = [], ...own } = old?.sourceEnv ?? {};
  const staged = new Map(projectVariables(ofStage ?? {}).map(({ name, value }) => [name, value]));
  const updated = (variables: readonly VariableRecord[], isWhole = false): readonly VariableRecord[] =>
    variables.flatMap((each) => {
      const { name } = each;
      const value = staged.get(name);
      if (each.value === undefined) return each;
      if (value !== undefined) return { name, value };
      if (each.value === '') return each;
      // The stage was built without the variable. If that is not certain, a deployment must be given the value.
      return ofStage === undefined || isWhole || staged.has(name) ? { name } : [];
    });
  const files = own.files?.map((file) => {
    if (!own.from?.includes(file.file)) return file;
    const { variables: before = [], ...rest } = file;
    const variables = updated(before, file.isWhole);
    return { ...rest, ...(variables.length > 0 && { variables }) };
  });
  const known = [...projectVariables(old?.sourceEnv ?? {}).map(({ name }) => name), ...(own.secrets ?? [])];
  const added = [...staged].flatMap(([name, value]) => (value && !known.includes(name) ? { name, value } : []));
  const shell = [...updated(oldShell), ...added].sort((a, b) => (a.name < b.name ? -1 : 1));
  const record = { ...own, ...(files && { files }), ...(shell.length > 0 && { shell }) };
  return Object.keys(record).length > 0 ? inOrder(record) : undefined;
}
