import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { fingerprintOf } from '../../../src/ssh/public-key.ts';
import { isAuthentic, namespace, signingKey } from '../../../src/ssh/signature.ts';
import { parseSigningKey, type SigningKey } from '../../../src/ssh/signing-key.ts';
import { missingPrograms, skipped } from '../../support/skipped.ts';

const obstacle = missingPrograms('ssh-keygen');

describe.skipIf(skipped(obstacle === null, 'keys of OpenSSH', obstacle ?? ''))('a key of ssh-keygen', () => {
  const folder = mkdtempSync(join(tmpdir(), 'keys-'));
  afterAll(() => rmSync(folder, { recursive: true }));
  const keygen = (words: readonly string[], input = '') =>
    execFileSync('ssh-keygen', ['-q', ...words], { input, encoding: 'utf8' });

  function newKey(type: string, bits: number) {
    const file = join(mkdtempSync(join(folder, type)), 'key');
    keygen(['-t', type, '-b', `${bits}`, '-N', '', '-f', file]);
    return { file, parsed: parseSigningKey(readFileSync(`${file}.pub`, 'utf8')) };
  }

  it.each([
    ['ed25519', 256],
    ['ecdsa', 256],
    ['ecdsa', 384],
    ['ecdsa', 521],
    ['rsa', 2048],
  ])('of type %s with %d bits signs only its text, and only in our namespace', (type, bits) => {
    const { file, parsed } = newKey(type, bits);
    const key = (parsed as SigningKey).text;
    const sign = (space: string) => keygen(['-Y', 'sign', '-n', space, '-f', file], 'text');
    const signature = sign(namespace);
    expect(keygen(['-l', '-f', file])).toContain(` ${fingerprintOf(key)} `);
    expect(signingKey(signature)).toBe(key);
    expect(isAuthentic({ text: 'text', signature })).toBe(true);
    expect(isAuthentic({ text: 'other', signature })).toBe(false);
    expect(isAuthentic({ text: 'text', signature: sign('git') })).toBe(false);
    expect(isAuthentic({ text: 'text', signature: `${signature}\n` })).toBe(false);
  });

  it('is refused if it is a short RSA key, or the private half', () => {
    const { file, parsed } = newKey('rsa', 1024);
    expect(parsed).toEqual({ problem: expect.stringContaining('RSA key of 2048 to 8192 bits') });
    expect(parseSigningKey(readFileSync(file, 'utf8'))).toEqual({ problem: expect.stringContaining('.pub file') });
  });
});
