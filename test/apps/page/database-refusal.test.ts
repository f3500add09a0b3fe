import { describe, expect, it } from 'vitest';
import type { Release } from '../../../src/apps/model/release.ts';
import { databaseRefusal } from '../../../web/src/apps/actions/database-refusal.ts';
import { processOf, releaseOf } from '../../support/model-cluster.ts';

function shop(code: string, { image = 'pg', version = '17', limitBytes = 100 } = {}): Release {
  const volume = `db-${version}`;
  const database = { engine: 'postgres', version, password: 'DB_PASSWORD' };
  const db = processOf(image, { pulled: image, volumes: [volume], database });
  return releaseOf(code, { processes: { web: processOf(code), db }, storage: { [volume]: { limitBytes } } });
}

describe('the deployment of a kept release in the web UI', () => {
  const running = [{ volumes: [{ name: 'db-17', host: 'h1', bytes: 50 }] }];
  const refusal = (old: Release, release: Release) => databaseRefusal(old, release, ['db-17'], running);

  it('accepts other code, and a limit above the data', () => {
    expect(refusal(shop('b'), shop('a', { limitBytes: 60 }))).toBeNull();
    expect(refusal(releaseOf('b'), shop('a'))).toBeNull();
  });

  it('refuses a limit below the data', () => {
    expect(refusal(shop('b'), shop('a', { limitBytes: 40 }))).toContain('cannot run within a limit');
  });

  it('refuses an entry that would start empty beside the data of another version', () => {
    expect(refusal(releaseOf('b'), shop('a', { version: '16' }))).toContain('has data of db in the volume "db-17"');
  });

  it('leaves another image of a database to the command', () => {
    expect(refusal(shop('b'), shop('a', { image: 'vector' }))).toMatch(/another image of db.*Use the command/);
  });
});
