import { describe, expect, it } from 'vitest';
import { newRecord } from '../../../src/agent/records/merge.ts';
import { storedText } from '../../../src/agent/records/stored.ts';
import { barsJoining, phasesOf, replaceableKeys } from '../../../src/apps/setup/key-change.ts';
import { keysAfter, recordsOutlast } from '../../../src/cli/host/keys/key-files.ts';
import { closingLines, memberProblems, planChange } from '../../../src/cli/install/keys/plan.ts';
import { isAccountedFor, sealedAgain, signedAgain } from '../../../src/features/access/agent/convert-keys.ts';
import { neighboursOf } from '../../../src/features/backups/agent/password.ts';
import { openSecret, sealSecret } from '../../../src/lithos/secrets/secret.ts';
import { generateKey } from '../../../src/ssh/private-key.ts';
import { keyText } from '../../../src/ssh/public-key.ts';
import { isAuthentic, signText } from '../../../src/ssh/signature.ts';
import { grantText, readGrant } from '../../../src/sync/trust/grant.ts';
import { clusterAt, fresh, member } from './hosts.ts';

const change = { owner: 'a', began: 5, names: ['cluster', 'backups'], keys: {}, done: [] } as const;
const host = { target: 'root@web1', names: replaceableKeys, obstacles: {}, change: null, ownTokens: [] };

describe('the phases of a key', () => {
  it.each(['cluster', 'secrets', 'deploy'] as const)('let each host accept the %s key that any other uses', (name) => {
    const hosts: (readonly string[])[] = [['old'], ['old'], ['old']];
    for (const phase of phasesOf(name).filter((each) => each !== 'convert')) {
      for (const index of hosts.keys()) {
        hosts[index] = keysAfter(phase, hosts[index]!, 'new');
        for (const [used] of hosts) for (const keys of hosts) expect(keys).toContain(used);
      }
    }
    expect(hosts).toEqual(Array(3).fill(name === 'secrets' ? ['new', 'old'] : ['new']));
  });

  it('undo no later phase when they are repeated', () => {
    expect(keysAfter('accept', ['new', 'old'], 'new')).toEqual(['new', 'old']);
    for (const phase of ['accept', 'use', 'drop'] as const) expect(keysAfter(phase, ['new'], 'new')).toEqual(['new']);
  });

  it('drop a cluster key only if the stored records do not need it', () => {
    const [former, next] = [Buffer.alloc(32, 1), Buffer.alloc(32, 2)];
    const record = newRecord([former], new Map(), 'sample/anna', 1, 5);
    expect(recordsOutlast(storedText([former], [record], []), [next, former], next)).toBe(false);
    expect(recordsOutlast(storedText([former, next], [record], [{ damaged: 1 }]), [next, former], next)).toBe(true);
  });

  it('bar new hosts only until the shared keys are replaced', () => {
    expect(barsJoining(null)).toBe(false);
    expect(barsJoining({ ...change, done: ['cluster accept', 'cluster use'] })).toBe(true);
    expect(barsJoining({ ...change, done: ['cluster accept', 'cluster use', 'cluster drop'] })).toBe(false);
  });
});

describe('the conversion of records', () => {
  const [first, former, foreign] = [generateKey(), generateKey(), generateKey()];
  const sealedFor = ({ line }: { line: string }) => (sealSecret(line, 'shop', 'pw: 1') as { wire: string }).wire;
  const text = grantText({ cluster: 'c', name: 'ben', holder: 'key', paths: ['/apps'], time: 7 });

  it('seals a value for the first key, once', () => {
    const sealed = sealedAgain(sealedFor(former), [first, former]) ?? '';
    expect(openSecret([sealed], [first], ['shop'])).toEqual({ secret: 'pw: 1' });
    expect(openSecret([sealed], [former], ['shop'])).toHaveProperty('reasons');
    expect(sealedAgain(sealed, [first, former])).toBe(sealed);
  });

  it('reports a value that no key opens', () => {
    expect([sealedAgain(sealedFor(foreign), [first, former]), sealedAgain('v2:x', [first])]).toEqual([null, null]);
  });

  it('signs the grants of a former key again', () => {
    const grant = readGrant(signedAgain({ ...signText(text, former) }, [first, former]));
    expect(grant).toMatchObject({ key: keyText(first.publicKey), signed: { text } });
    expect(isAuthentic(grant!.signed)).toBe(true);
  });

  it('signs only grants that the list of people shows', () => {
    const grant = {
      ...signText(
        grantText({ cluster: 'c', name: 'ben', holder: keyText(foreign.publicKey), paths: [], time: 7 }),
        former,
      ),
    };
    const records = (people: object) => ({
      all: (kind: string) => new Map(Object.entries(kind === 'people' ? people : { ben: grant })),
    });
    expect(isAccountedFor(grant, records({ ben: { role: 'view', digest: '0'.repeat(64) } }))).toBe(true);
    expect(isAccountedFor(grant, records({}))).toBe(false);
  });

  it('signs neither the grant of another key nor a forged one', () => {
    const forged = { ...signText(text, former), text: text.replace('ben', 'eve') };
    for (const value of [{ ...signText(text, foreign) }, forged])
      expect(signedAgain(value, [first, former])).toBe(value);
  });
});

describe('keys replace', () => {
  it('needs all hosts', () => {
    const status = clusterAt(['10.0.0.1', '10.0.0.2']);
    const lost = { ...status, nodes: status.nodes.map((node) => ({ ...node, liveness: 'dead' as const })) };
    expect(memberProblems([member(1), member(2)], status)).toEqual([]);
    expect(memberProblems([member(1)], status)).toEqual([expect.stringMatching(/^web2 .*Name all hosts/)]);
    expect(memberProblems([member(1)], lost)).toEqual([expect.stringContaining('stellwerk hosts remove web2')]);
    expect(memberProblems([member(1), fresh(2)], status)).toEqual(['root@web2 is in no cluster']);
  });

  it('takes the keys that the cluster has, and refuses to be asked for others', () => {
    const plain = { ...host, names: ['cluster', 'tokens'] as const };
    expect(planChange([plain], undefined, 9)).toEqual({ names: ['cluster', 'tokens'], began: 9, isContinued: false });
    expect(() => planChange([plain], ['backups'], 9)).toThrow('does not use the password of the backups');
  });

  it('continues a change that any host remembers, together with the keys that are asked for', () => {
    const hosts = [host, { ...host, change }];
    expect(planChange(hosts, undefined, 9)).toEqual({ names: replaceableKeys, began: 5, isContinued: true });
    expect(planChange(hosts, ['deploy'], 9).names).toEqual(['cluster', 'deploy', 'backups']);
  });

  it('ends a change whose backups were switched off', () => {
    const hosts = [{ ...host, names: ['cluster'] as const, change }];
    expect(planChange(hosts, change.names, 9).names).toEqual(['cluster']);
    expect(closingLines(['cluster'], [], hosts)).toContainEqual(expect.stringContaining('Backups are off'));
  });

  it('does not call the present password replaced', () => {
    expect(closingLines(['backups'], [{ isUnchanged: true }], [host])).toEqual([
      'The backups had this password already.',
    ]);
  });

  it('leaves the former password to other clusters that may be alive', () => {
    const day = 86_400_000;
    const backups = Object.entries({ own: 99, near: 80, gone: 10, lost: 89 }).map(([cluster, at]) => ({
      cluster,
      atMs: at * day,
    }));
    const origin = { cluster: 'lost', backup: 'a', atMs: 89 * day };
    expect(neighboursOf({ cluster: 'own', origin, sinceMs: 90 * day }, backups, 100 * day)).toEqual(['near']);
  });

  it('refuses only for the obstacles of the chosen keys', () => {
    const odd = { ...host, obstacles: { deploy: 'a share is odd' } };
    expect(() => planChange([odd], undefined, 9)).toThrow('root@web1: a share is odd');
    expect(planChange([odd], ['secrets'], 9).names).toEqual(['secrets']);
  });

  it('says that a former password remains, and how to remove it', () => {
    const retirement = { kept: ['3f9c01ab'], others: [], sharedWith: ['a1b2'] };
    expect(closingLines(['backups'], [{ retirement }], [host]).join('\n')).toMatch(
      /still opens.*other clusters may need it: a1b2.*\n {2}restic -r REPOSITORY key remove 3f9c01ab$/,
    );
  });
});
