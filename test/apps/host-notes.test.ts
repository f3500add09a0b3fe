import { expect, it } from 'vitest';
import { ownNotes } from '../../src/apps/host/notes.ts';

it('the size of a volume is at least what counts towards its limit', async () => {
  const tree = { volumes: async () => ({ 'app@shop': { db: 46, files: 7 } }), copies: expect.unreachable };
  const kept = { volumes: { 'shop/db': { live: { chargedBytes: 150 } } } } as never;
  expect((await ownNotes(tree, null, kept)).volumes).toEqual({ 'app@shop': { db: 150, files: 7 } });
});
