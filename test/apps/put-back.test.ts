import { expect, it } from 'vitest';
import type { SecretsView, UpdateView } from '../../src/apps/model/api.ts';
import { type AppReader, valuesToPutBack } from '../../src/apps/model/put-back.ts';

const viewOf = (sealed: string | null): SecretsView => ({
  ...{ publicKey: null, unverified: [] },
  secrets: sealed === null ? {} : { R: { sealed, at: 1, by: 'ci' } },
});
const running: UpdateView = { id: 2, release: 2, outcome: 'running', steps: [], failure: null, successor: null };
const idle = { release: 1, updates: [] };
const deploying = { release: 1, updates: [running] };

/** The withdrawn change has stored "mine" over "former". r1 has "first", and r2 has `later`. */
const usual = { views: [deploying], later: 'theirs' as string | null, stored: 'mine', isOvertaken: true };

it.each([
  ['the value of the release that is being deployed', {}, ['theirs']],
  ['the value of the release that has begun to serve', { views: [{ release: 2, updates: [] }] }, ['theirs']],
  ['the value of a release that this host gets late', { views: [idle, idle, deploying] }, ['theirs']],
  ['no value if the other release has removed it', { later: null }, [null]],
  ['its own value if the other release has that', { later: 'mine' }, ['mine']],
  ['nothing if the other request has stored its value later', { stored: 'theirs' }, []],
  ['the former value if the other release has not changed the secret', { later: 'first' }, ['former']],
  ['the former value if no other release has come', { views: [idle, deploying], isOvertaken: false }, ['former']],
  [
    'the former value if the other release is being taken back',
    { views: [{ release: 1, updates: [{ ...running, failure: { text: 'crashed' } }] }] },
    ['former'],
  ],
])('a withdrawn change of a secret stores %s', async (_, facts, expected) => {
  const { views, later, stored, isOvertaken } = { ...usual, ...facts };
  let looks = 0;
  const reader: AppReader = {
    view: async () => views[Math.min(looks++, views.length - 1)] ?? null,
    release: async (number) => ({ secrets: number === 1 ? { R: 'first' } : later === null ? {} : { R: later } }),
    secrets: async () => viewOf(stored),
  };
  const withdrawal = { changes: new Map([['R', 'mine']]), known: viewOf('former'), from: 1, isOvertaken };
  expect([...(await valuesToPutBack(reader, withdrawal)).values()]).toEqual(expected);
});
