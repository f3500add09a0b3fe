import { expect, it } from 'vitest';
import type { AppsState } from '../../../src/apps/model/state.ts';
import { stepVoter, storedVotes } from '../../../src/apps/storage/replication/lease-manager/step.ts';

const shop = {
  name: 'shop',
  volumes: { data: 'web2' },
  identities: { data: { host: 'web2', host_id: 'two', lease: 'new' } },
};
const asked = {
  schedule: { apps: { shop } } as unknown as AppsState,
  request: { hostId: 'two', leases: { 'shop/data': 'new' } },
};
const failing = (code: string) => () => {
  throw Object.assign(new Error(code), { code });
};

it('a host that has never voted votes at once', () => {
  expect(stepVoter(storedVotes(failing('ENOENT'), 0), asked, 0).ballot).toEqual(['shop/data']);
});

it.each([
  ['is damaged', () => '{"shop/da'],
  ['cannot be read', failing('EIO')],
])('a host whose file of votes %s waits until every earlier lease has ended', (_, read) => {
  const votes = storedVotes(read, 0);
  expect(stepVoter(votes, asked, 44_999)).toMatchObject({ ballot: [], store: null });
  expect(stepVoter(votes, asked, 45_000)).toMatchObject({ ballot: ['shop/data'], store: '{"shop/data":"new"}' });
});
