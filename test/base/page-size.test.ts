import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { pageBytes, pageBytesIn } from '../../src/base/page-size.ts';

it('the page size is that of the kernel', () => {
  expect(pageBytes()).toBe(Number(execFileSync('getconf', ['PAGESIZE'])));
  expect(pageBytesIn(Buffer.from(BigUint64Array.of(33n, 6n, 6n, 65_536n, 0n, 0n).buffer))).toBe(65_536);
});
