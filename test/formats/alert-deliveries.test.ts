import { expect, it } from 'vitest';
import { presentDelivery } from '../../src/formats/alert-deliveries.ts';

it('masks the credentials in an alert of version 0.2.0', () => {
  const delivery = (message: string) => ({ receiver: 'r', id: 'a', at: 1, alert: { id: 'a', message } });
  const present = delivery('http://***@host/');
  expect([delivery('http://a:SECRET@host/'), present].map(presentDelivery)).toEqual([present, present]);
});

it('keeps the entry of a resolved alert', () => {
  const resolved = { receiver: 'r', id: 'a', at: 1, alert: null };
  expect(presentDelivery(resolved)).toEqual(resolved);
});
