import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect } from 'vitest';
import type { Problem } from '../../../src/agent/problems/model/problem.ts';
import type { CertificateView, SecretsView } from '../../../src/apps/model/api.ts';
import { selfSigned } from '../../apps/self-signed.ts';
import { clusterObstacle } from '../../support/cluster/deploy-cluster.ts';
import type { Host } from '../../support/cluster/host.ts';
import { succeed } from '../../support/running.ts';
import { skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';
import { deployedShop, patiently } from './deployed-shop.ts';

const obstacle = clusterObstacle();

describe.skipIf(skipped(obstacle === null, 'the shared records of three hosts', obstacle ?? ''))(
  'people, secrets and certificates',
  () => {
    const shop = deployedShop();
    const run = (words: string, input: string | null = '') =>
      shop.cluster.run(words.split(' '), { cwd: join(shop.cluster.home, 'shop'), input });
    const recordsOn = async (host: Host) => ({
      people: (await host.get<{ people: { name: string }[] }>('/v1/people')).people.map(({ name }) => name),
      secrets: Object.keys((await host.get<SecretsView>('/v1/apps/shop/secrets')).secrets),
      certificates: (await host.get<CertificateView[]>('/v1/certificates')).map(({ domain }) => domain),
    });
    const all = { people: ['bob'], secrets: ['A', 'B', 'PEM'], certificates: ['own.test'] };
    const kindsOn = async (host: Host) =>
      (await host.get<{ problems: Problem[] }>('/v1/problems')).problems.map(({ kind }) => kind);
    const useKeys = (hosts: readonly Host[], ...keys: readonly string[]) =>
      Promise.all(
        hosts.map(async (host) => {
          await host.kill('agent');
          writeFileSync(host.path('config/cluster.key'), `${keys.join('\n')}\n`);
          await host.start('agent');
        }),
      );

    const step = story();

    step('secrets import sets all values of a .env file in one release', async () => {
      const pem = 'a line of a key\n'.repeat(400);
      await succeed(run('secrets import', `A=1\r\nexport B="two"\r\nPEM='${pem}'\r\n`));
      expect((await shop.cluster.app('shop')).releases).toHaveLength(2);
      expect((await succeed(run('exec shop -- env'))).stdout).toContain(`PEM=${pem}`);
      expect((await succeed(run('secrets', null))).stdout).toMatch(/^A .*\nB .*\nPEM .*\n$/);
    });

    step('a host that is cut off changes nothing, also not later', async () => {
      const { cluster } = shop;
      const own = selfSigned('DNS:own.test');
      await succeed(run('users add bob'));
      await cluster.entry.api.post('/v1/certificates', { domain: 'own.test', ...own });
      const cut = cluster.host(3);
      await expect.poll(() => recordsOn(cut), patiently).toEqual(all);
      const routes = (verb: string) =>
        Promise.all([1, 2].map((n) => succeed(cut.exec(['ip', 'route', verb, 'blackhole', cluster.host(n).ip]))));
      await routes('add');
      const changes = {
        '/v1/people': { name: 'bob', remove: true },
        '/v1/apps/shop/secrets': { name: 'LATE', sealed: 'v2:x' },
        '/v1/certificates': { domain: 'own.test', remove: true },
        '/v1/drain': { node: 'web1' },
        '/v1/silence': { kind: 'disk-full', for: '1h' },
        '/v1/link': { name: 'ams' },
      };
      const replies = await Promise.all(Object.entries(changes).map(([path, body]) => cut.api.post(path, body)));
      await routes('del');
      for (const reply of replies)
        expect(reply).toMatchObject({ status: 503, value: { error: expect.stringContaining('nothing was changed') } });
      expect(await recordsOn(cut)).toEqual(all);
      expect(await cut.get('/v1/drained')).toEqual({});
    });

    step('a change of the cluster key keeps them, also on a host that was down meanwhile', async () => {
      const { hosts, clusterKey: old } = shop.cluster;
      const [up, down] = [hosts.slice(0, 2), shop.cluster.host(3)];
      const next = randomBytes(32).toString('hex');
      await down.kill('agent');
      for (const keys of [[old, next], [next, old], [next]]) await useKeys(up, ...keys);
      await useKeys([down], next);
      for (const host of hosts) await expect.poll(() => recordsOn(host), patiently).toEqual(all);
      expect(await kindsOn(down)).not.toContain('records-unverified');
    });

    step('a key that is replaced in one step is reported, and they return with the former key', async () => {
      const { hosts, entry } = shop.cluster;
      const [former, next] = [entry.path('config/cluster.key'), randomBytes(32).toString('hex')];
      const key = (await succeed(entry.exec(['cat', former]))).stdout.trim();
      await useKeys(hosts, next);
      await expect.poll(() => kindsOn(entry), patiently).toContain('records-unverified');
      await shop.cluster.leader();
      expect(await run('deploy')).toMatchObject({ code: 1, output: expect.stringContaining('A, B, PEM') });
      await useKeys(hosts, next, key);
      expect(await recordsOn(entry)).toEqual(all);
      expect(await kindsOn(entry)).not.toContain('records-unverified');
    });
  },
);
