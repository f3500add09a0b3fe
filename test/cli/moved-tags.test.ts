import { expect, it } from 'vitest';
import type { Candidate } from '../../src/apps/deployment/candidate.ts';
import { changedTags } from '../../src/apps/deployment/check/differences.ts';
import type { Release } from '../../src/apps/model/release.ts';
import type { BuildContext } from '../../src/apps/project/sources/source.ts';

const moved = 'The tag postgres:17 has moved, so db restarts with another image on its data.';
const releaseWith = (digest: string) =>
  ({
    routes: [],
    processes: { db: { image: digest, pulled: `postgres:17@sha256:${digest}`, volumes: ['db'] } },
  }) as unknown as Release;

function said({ pull = false, keys = {}, compose = false }) {
  const context = {
    pull,
    project: { compose, manifest: { processes: [{ name: 'db', keys }] } },
  } as unknown as BuildContext;
  const found = changedTags({ build: { context }, release: releaseWith('b'), old: releaseWith('a') } as Candidate);
  const texts = (wanted: string) => found.filter(({ severity }) => severity === wanted).map(({ text }) => text);
  return { warnings: texts('doubt'), notes: texts('note') };
}

it.each([
  [false, 'pull'],
  [true, 'pull_policy'],
])('a moved tag gets a warning with the key to write (Compose: %s)', (compose, key) => {
  const advice = `To keep the image that serves, stop now and give db "${key}: missing".`;
  expect(said({ compose })).toEqual({ warnings: [expect.stringContaining(`${moved} ${advice}`)], notes: [] });
});

it.each([{ pull: true }, { keys: { pull: 'always' } }])('a moved tag is only noted with %j', (wish) => {
  expect(said(wish)).toEqual({ warnings: [], notes: [moved] });
});

it.each([
  ['promotion', 'doubt'],
  ['kept', 'doubt'],
  ['rollback', 'doubt'],
])('a moved tag in a change of the kind %s is a %s', (kind, severity) => {
  expect(changedTags({ kind, release: releaseWith('b'), old: releaseWith('a') } as Candidate)).toEqual([
    { code: 'tag-moved', severity, text: moved },
  ]);
});

it('a rollback only warns of the tag of a process that gets requests', () => {
  const release = { ...releaseWith('b'), routes: [{ path: '/', process: 'db' }] };
  const found = changedTags({ kind: 'rollback', release, old: releaseWith('a') } as unknown as Candidate);
  expect(found.map(({ severity }) => severity)).toEqual(['warning']);
});
