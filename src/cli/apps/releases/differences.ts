// Chooses two releases, and adds to their comparison what only `releases diff` shows.

import { listText } from '../../../apps/changes/settings.ts';
import { programsOf } from '../../../apps/model/contents.ts';
import { uncommittedText } from '../../../apps/model/process-text.ts';
import type { ImageOrigin, Release } from '../../../apps/model/release.ts';
import { groupBy } from '../../../base/group-by.ts';

/** `compared` are the lines of `compareReleases`. */
export function differenceLines(before: Release, after: Release, compared: readonly string[]): readonly string[] {
  const commitOf = ({ commit, uncommitted }: Release): string =>
    `${commit?.slice(0, 7) ?? 'none'}${uncommitted ? ` ${uncommittedText}` : ''}`;
  return [
    ...(before.commit === after.commit && !before.uncommitted && !after.uncommitted
      ? []
      : [`commit: ${commitOf(before)} → ${commitOf(after)}`]),
    ...originLines(before, after),
    ...compared,
  ];
}

function originLines(before: Release, after: Release): readonly string[] {
  if (before.origins === undefined || after.origins === undefined) return [];
  const programs = [...programsOf(after).keys()].filter((name) => programsOf(before).has(name));
  const found = [...programs, null].flatMap((program) =>
    (['image', 'base'] as const).flatMap((kind) => {
      const of = ({ origins = [] }: Release): readonly ImageOrigin[] =>
        origins.filter((each) => (program === null ? each.programs.length === 0 : each.programs.includes(program)));
      // Nothing is known about the bases of such a build.
      if ([...of(before), ...of(after)].some((each) => each.kind === 'engine')) return [];
      const isOfKind = (each: ImageOrigin): boolean => each.kind === kind;
      return changesOf(of(before).filter(isOfKind), of(after).filter(isOfKind)).map((text) => ({
        program: program ?? 'the static files',
        line: `${kind === 'base' ? 'base image' : 'image'}: ${text}`,
      }));
    }),
  );
  return [...groupBy(found, ({ line }) => line)].map(([line, all]) =>
    all.length === programs.length
      ? line
      : line.replace(':', () => ` of ${listText(all.map(({ program }) => program))}:`),
  );
}

function changesOf(before: readonly ImageOrigin[], after: readonly ImageOrigin[]): readonly string[] {
  const only = (these: readonly ImageOrigin[], others: readonly ImageOrigin[]): string =>
    these
      .filter(({ name }) => !others.some((other) => other.name === name))
      .map(({ name }) => name.replace(/@sha256:.*/, ' (pinned)'))
      .join(', ');
  const [removed, added] = [only(before, after), only(after, before)];
  const moved = after.filter(({ name, platform, id }) =>
    before.some((old) => old.name === name && old.platform === platform && old.id !== id),
  );
  const replaced = removed === added ? `${added} has another digest` : `${removed || 'none'} → ${added || 'none'}`;
  return [...(removed + added === '' ? [] : [replaced]), ...moved.map(({ name }) => `the tag ${name} has moved`)];
}
