import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { repository } from '../packages/place.ts';

/** In the order of their story. */
export const guides = [
  'production',
  'app-with-database',
  'compose-project',
  'team-and-ci',
  'lost-host',
  'restore-data',
  'full-disk',
  'maintenance',
  'two-sites',
] as const;

export type Guide = (typeof guides)[number];
export type User = 'anna' | 'ben';

/**
 * A block that starts with ```sh run laptop, or ```sh run ben for the reader's colleague. With `fails`, its exit code
 * is 1. With `until`, it is repeated until it succeeds.
 */
export interface GuideStep {
  readonly guide: Guide;
  readonly line: number;
  readonly user: User;
  readonly script: string;
  readonly exitCode: number;
  readonly waits: boolean;
}

export const guideText = (guide: Guide): string => readFileSync(join(repository, `docs/guides/${guide}.md`), 'utf8');

export function guideSteps(guide: Guide): readonly GuideStep[] {
  const page = guideText(guide);
  return [...page.matchAll(/^```sh run(.*)\n([\s\S]*?)^```$/gm)].map(({ index, 1: mark = '', 2: script = '' }) => {
    const line = page.slice(0, index).split('\n').length;
    const [, place, ending] = /^ (laptop|ben)(?: (fails|until))?$/.exec(mark) ?? [];
    if (place === undefined) throw new Error(`docs/guides/${guide}.md:${line}: unknown mark "sh run${mark}"`);
    const user = place === 'ben' ? 'ben' : 'anna';
    return { guide, line, user, script, exitCode: ending === 'fails' ? 1 : 0, waits: ending === 'until' };
  });
}
