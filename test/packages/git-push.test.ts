import { createHmac } from 'node:crypto';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import type { HookView } from '../../src/features/builder/git/hook-api.ts';
import { writeSample } from '../support/sample.ts';
import { missingPrograms, skipped } from '../support/skipped.ts';
import { story } from '../support/story.ts';
import { type Booted, cannotBoot } from './booted.ts';
import { bootInstalled } from './installed.ts';
import { connectMachines } from './network.ts';

const reason = cannotBoot() ?? missingPrograms('ip');
const timeoutMs = 300_000;
const [web1, web2, forge] = ['10.78.0.1', '10.78.0.2', '10.78.0.3'];

describe.skipIf(skipped(reason === null, 'git push on installed hosts', reason ?? ''))(
  'a push to installed hosts',
  { timeout: timeoutMs },
  () => {
    let hosts: readonly [Booted, Booted];
    /** Its sshd also stands for a forge. */
    let laptop: Booted;
    const undo: (() => unknown)[] = [];
    const inProject = (script: string): string => `set -e; cd /srv/shop\n${script}`;
    const must = (script: string, input = ''): Promise<string> => laptop.must(inProject(script), { timeoutMs, input });
    const run = (script: string) => laptop.run(inProject(script), { timeoutMs });
    const page = (label: string): string => `curl -fsS -m 10 -H 'Host: ${label}.apps.test' http://${web1}`;

    async function commit(settings: Parameters<typeof writeSample>[1]): Promise<void> {
      writeSample(join(laptop.root, 'srv/shop'), settings);
      await must(`git add -A; git commit -qm ${settings?.version}`);
    }

    beforeAll(async () => {
      const start = async (hostname: string): Promise<Booted> => {
        const machine = await bootInstalled({ patient: true, hostname });
        undo.push(machine.stop);
        await machine.must(
          'rm -f /etc/machine-id /var/lib/dbus/machine-id; systemd-machine-id-setup; systemctl start ssh',
        );
        return machine;
      };
      const machines = await Promise.all([start('web1'), start('web2'), start('laptop')]);
      [hosts, laptop] = [[machines[0], machines[1]], machines[2]];
      undo.push(connectMachines(`git-${process.pid}`, machines).remove);
      const key = await laptop.must(`set -e; mkdir -p ~/.ssh; ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519
        ssh-keyscan ${web1} ${web2} ${forge} > ~/.ssh/known_hosts 2> /dev/null; cat ~/.ssh/id_ed25519.pub`);
      await hosts[0].must('stellwerk setup --domain apps.test --acme off');
      const invitation = await hosts[0].must('stellwerk hosts invite 2> /dev/null');
      await hosts[1].must(`stellwerk setup --join ${web1}`, { input: invitation });
      await hosts[0].must('cat > /root/anna.pub; stellwerk users add anna /root/anna.pub --role admin', { input: key });
      writeSample(join(laptop.root, 'srv/shop'), { manifest: 'memory: 64Mi\ninstances: 1\nupdate: { watch: 1s }\n' });
      // git keeps no empty folders, and the image needs its mount points.
      await must(`find . -type d -empty -exec touch {}/.keep ';'
        git init -q -b main; git config user.name Anna; git config user.email anna@example.com
        stellwerk clusters add default ssh://deploy@${web1}`);
    }, 2 * timeoutMs);
    afterAll(async () => {
      for (const each of undo.reverse()) await each();
    }, timeoutMs);

    const step = story();

    step('deploys main on another host than the one that takes it', async () => {
      await commit({ version: 'v1' });
      await must('stellwerk builder enable --hosts web2');
      expect(await must('stellwerk git remote')).toContain(`deploy@${web1}:shop`);
      expect(await must('git push stellwerk main')).toMatch(/^remote: +connect web2/m);
      expect(await must(page('shop'))).toBe('v1');
      expect(await must('stellwerk releases list')).toMatch(/r1 .* anna /);
    });

    step('fails with a release that does not start', async () => {
      await commit({ version: 'v2', exit: 3 });
      expect(await run('git push stellwerk main')).toEqual({
        code: 1,
        output: expect.stringContaining('remote rejected'),
      });
      expect(await must(page('shop'))).toBe('v1');
    });

    step('makes a preview, which a host without the repository removes', async () => {
      await commit({ version: 'v3' });
      await must('git push stellwerk main:fix');
      expect(await must(page('shop--fix'))).toBe('v3');
      await must(`stellwerk builder enable --hosts web1; git push ssh://deploy@${web2}/shop.git --delete fix`);
      await laptop.until('! stellwerk apps | grep shop_fix');
    });

    step('deploys a signed delivery from a forge in the private network, but not after a rollback', async () => {
      await must(`useradd -m -p '*' git; git clone -q --bare . /home/git/shop.git; mkdir /home/git/.ssh; chown -R git /home/git
        openssl req -x509 -newkey rsa:2048 -nodes -keyout /root/key.pem -out /root/cert.pem -subj /CN=ui.test \\
          -addext subjectAltName=DNS:ui.test
        stellwerk ui publish ui.test || [ $? = 4 ]; stellwerk certificates add ui.test /root/cert.pem /root/key.pem`);
      const made = await must(`stellwerk ci webhook --url git@${forge}:shop.git --json 2> /dev/null`);
      const { secret = '', deployKey } = JSON.parse(made) as HookView;
      expect(await run('stellwerk ci trigger')).toEqual({ code: 1, output: expect.stringContaining('deploy key') });
      await must('cat > /home/git/.ssh/authorized_keys', `${deployKey}\n`);

      const body = JSON.stringify({ ref: 'refs/heads/main', commits: 'c'.repeat(6_000_000) });
      const curl = `curl -fsS --cacert /root/cert.pem --resolve ui.test:443:${web2}`;
      const deliver = (key: string): string =>
        `${curl} --json @/root/body -H 'X-GitHub-Event: push' https://ui.test/v1/webhooks/shop \\
          -H 'X-Hub-Signature-256: sha256=${createHmac('sha256', key).update(body).digest('hex')}'`;
      await must('cat > /root/body', body);
      await laptop.until(`${deliver('wrong')} 2>&1 | grep 401`);
      await must(deliver(secret));
      await laptop.until(inProject('stellwerk ci status | grep "deployed: shop r3"'));
      expect(await must(page('shop'))).toBe('v3');
      await must(`stellwerk rollback; ${deliver(secret)}`);
      await laptop.until(inProject('stellwerk ci status | grep "skipped: .* r3"'));
      expect(await must(page('shop'))).toBe('v1');
    });

    step('reports a failed delivery until production has caught up, which needs a stored build secret', async () => {
      await must(`mkdir app; git mv stellwerk.yaml app; cp /bin/busybox app; cd app
        printf 'name: shop\\nmemory: 64Mi\\ninstances: 1\\nupdate: { watch: 1s }\\nbuild: { secrets: { word: { env: WORD } } }\\n' > stellwerk.yaml
        printf '%s\\n' 'FROM scratch' 'COPY busybox /busybox' 'EXPOSE 8080' 'CMD ["/busybox", "httpd", "-f", "-p", "8080"]' \\
          'RUN --mount=type=secret,id=word ["/busybox", "sh", "-c", "/busybox cat /run/secrets/word > /index.html"]' > Dockerfile
        git add -A; git commit -qm secret; git -c safe.directory='*' -C /home/git/shop.git fetch -q /srv/shop main:main; chown -R git /home/git
        stellwerk ci webhook --folder app; echo of-stages | stellwerk build-secrets set word --stage '*'`);
      expect(await run('stellwerk ci trigger shop')).toEqual({
        code: 1,
        output: expect.stringContaining('build-secrets'),
      });
      await laptop.until(inProject('stellwerk status shop | grep "behind the branch main.*build secret word"'));
      await laptop.until(inProject('stellwerk events shop | grep "is not deployed"'));
      await must('echo of-production | stellwerk build-secrets set word --app shop; stellwerk ci trigger shop');
      expect(await must(page('shop'))).toBe('of-production');
      await laptop.until(inProject('! stellwerk status shop | grep "behind the branch"'));
    });
  },
);
