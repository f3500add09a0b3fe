import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { loadUws } from '../../src/http/backends/uws.ts';

const folder = mkdtempSync(join(tmpdir(), 'stellwerk-uws-'));
afterAll(() => rmSync(folder, { recursive: true }));

describe('uWebSockets.js is not loaded', () => {
  test('on a Host without a suitable binary', () => {
    expect(() => loadUws(folder, { arch: 'x64', abi: '115', node: 'v20.20.2' })).toThrow(
      'no binary of it for Node v20.20.2 (module ABI 115) on x64',
    );
    expect(() => loadUws(folder, { arch: 'riscv64', abi: '137', node: 'v24.0.0' })).toThrow('riscv64');
  });

  test('if its file is missing or differs from the reviewed one', () => {
    const platform = { arch: 'x64', abi: '137', node: 'v24.0.0' };
    const file = join(folder, 'prebuilds/linux-x64/uws_137.node');
    expect(() => loadUws(folder, platform)).toThrow(`${file} is missing`);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, 'something else');
    expect(() => loadUws(folder, platform)).toThrow(/uws_137\.node has the SHA-256 [0-9a-f]{64}, expected 176a33f8/);
  });
});
