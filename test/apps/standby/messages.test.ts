import { expect, it } from 'vitest';
import { unknownStandby } from '../../../src/apps/model/standby-view.ts';
import { parse } from '../../../src/base/schema.ts';
import { standbyContract } from '../../../src/features/sites/standby/contract.ts';
import { siteMessages } from '../../../src/features/sites/standby/messages.ts';

it('a malformed request or answer of the other site is refused', () => {
  const { image, volume, piece } = siteMessages;
  const data = Buffer.alloc(0);
  expect(() => parse(image[0], { app: 'shop', image: '../wiki' })).toThrow('image: expected');
  expect(() => parse(volume[0], { call: 'other', body: {} })).toThrow('call: expected');
  expect(() => parse(volume[1], { status: 99, data })).toThrow('status: expected');
  expect(() => parse(piece[1], {})).toThrow('data: is missing');
  expect(parse(volume[1], { status: 200, data }).data).toBe(data);
});

it('the view of a leader of the preceding release passes without the cause of a failed switch', () => {
  const view = unknownStandby({ site: 'ams', role: 'active', since: 1, pair: 'p', epoch: 1, bases: {}, volumes: {} });
  const answer = { here: 'fra', partners: [], apps: { shop: { ...view, stayed: { text: 'It is late.', at: 2 } } } };
  expect(parse(standbyContract['GET /v1/peer/standby'].answer, answer)).toMatchObject(answer);
});
