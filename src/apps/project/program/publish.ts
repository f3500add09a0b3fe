// Decides the public ports of a process.
import type { ReleaseProcess } from '../../model/release.ts';
import type { ProgramDraft } from './input.ts';

export function publishOf({ choose }: ProgramDraft): Pick<ReleaseProcess, 'publish'> {
  const publish = choose('publish');
  return publish.length === 0 ? {} : { publish };
}
