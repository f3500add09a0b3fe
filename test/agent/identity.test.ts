import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { readIdentity } from '../../src/features/access/identity.ts';

let dir = '';
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'identity-'));
});
afterEach(() => rmSync(dir, { recursive: true }));

function file(text: string): string {
  const path = join(dir, 'secret');
  writeFileSync(path, text, { mode: 0o600 });
  return path;
}
const loopback = { gossips: true, host: '127.0.0.1', machineId: '0'.repeat(32), hostname: 'node1' };

describe('identity', () => {
  it('reads keys and tokens, one a line', () => {
    const key = '5ad1f08c3be27e9406b7c5d82f1391ea'.repeat(2);
    const other = 'C0FFEE5D13A2794B8E06F1D95A2C7B38';
    const secret = file(`# of 2026\n${key}\n\n${other}\n`);
    const identity = readIdentity({ ...loopback, clusterKeyFile: secret, tokenFile: secret });
    expect(identity.keys.map((each) => each.length)).toEqual([32, 16]);
    expect(identity).toMatchObject({ id: '0'.repeat(32), hostname: 'node1', name: 'node1', warnings: [] });
    expect(identity.tokens.map(({ name, role, secret }) => [name, role, secret])).toEqual([
      ['token', 'admin', key],
      ['token', 'admin', other],
    ]);
  });

  it('refuses a damaged key with file and line', () => {
    const secret = file(`${'ab'.repeat(32)}\nab cd\n`);
    expect(() => readIdentity({ ...loopback, clusterKeyFile: secret })).toThrow(`${secret}:2: a key is at least`);
    expect(() => readIdentity({ ...loopback, clusterKeyFile: file('\n') })).toThrow('no key in it');
    expect(() => readIdentity({ ...loopback, tokenFile: file('# none\n') })).toThrow('no token in it');
    expect(() => readIdentity({ ...loopback, tokenFile: join(dir, 'absent') })).toThrow('absent');
  });

  it('warns of secrets that others can read or guess, and starts', () => {
    const good = '5ad1f08c3be27e9406b7c5d82f1391ea';
    const secret = file(`${good}\n`);
    const warnings = (text: string): readonly string[] => {
      writeFileSync(secret, text);
      return readIdentity({ ...loopback, clusterKeyFile: secret, tokenFile: secret }).warnings;
    };
    expect(warnings(good)).toEqual([]);
    for (const weak of ['ab'.repeat(32), '0123456789abcdef'.repeat(2), '000102030405060708090a0b0c0d0e0f']) {
      expect(warnings(weak), weak).toContainEqual(expect.stringContaining('a key in it is easy to guess'));
    }
    const tokens = file('anna admin changeme\nbert view 5ad1f08c3be27e9406b7c5d82f1391ea\n');
    expect(readIdentity({ ...loopback, tokenFile: tokens }).warnings).toEqual([
      expect.stringMatching(/easy to guess: the secret of anna;/),
    ]);
    writeFileSync(secret, good);
    chmodSync(secret, 0o644);
    expect(readIdentity({ ...loopback, clusterKeyFile: secret }).warnings).toEqual([
      `every user of this host can read or change ${secret}, and so control the cluster: chmod o= ${secret}`,
    ]);
  });

  it('does not listen to a network without a key', () => {
    expect(() => readIdentity({ ...loopback, host: '10.0.0.1' })).toThrow('--cluster-key-file');
    expect(() => readIdentity({ ...loopback, host: '0.0.0.0' })).toThrow('--cluster-key-file');
    expect(readIdentity({ ...loopback, host: '127.0.0.3' }).keys).toEqual([]);
  });

  it('does so where it is told to, and says what that means', () => {
    const { keys, warnings } = readIdentity({ ...loopback, host: '10.0.0.1', openCluster: true });
    expect(keys).toEqual([]);
    expect(warnings).toEqual([
      expect.stringContaining('whoever reaches this host may join the cluster and become its leader'),
    ]);
    expect(readIdentity({ ...loopback, openCluster: true }).warnings).toEqual([]);
  });
});
