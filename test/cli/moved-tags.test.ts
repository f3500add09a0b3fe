import { expect, it } from 'vitest';
import { tagDoubts } from '../../src/apps/deployment/deploy.ts';
import type { Session } from '../../src/apps/deployment/session.ts';
import type { Release } from '../../src/apps/model/release.ts';
import type { BuildContext } from '../../src/apps/project/sources/source.ts';

const moved = 'The tag postgres:17 has moved, so db restarts with another image on its data.';
const releaseWith = (digest: string) =>
  ({
    processes: { db: { image: digest, pulled: `postgres:17@sha256:${digest}`, volumes: ['db'] } },
  }) as unknown as Release;

function said({ pull = false, keys = {}, compose = false }) {
  const notes: string[] = [];
  const session = { report: { note: (text: string) => void notes.push(text) } } as Session;
  const context = {
    pull,
    project: { compose, manifest: { processes: [{ name: 'db', keys }] } },
  } as unknown as BuildContext;
  return { warnings: tagDoubts(session, context, releaseWith('b'), releaseWith('a')), notes };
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
