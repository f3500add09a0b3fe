// A computer without the included builder deploys through two installed hosts.
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { cachesFolder } from '../../src/features/builder/model/places.ts';
import { missingPrograms, skipped } from '../support/skipped.ts';
import { story } from '../support/story.ts';
import { cannotBoot } from './booted.ts';
import { type Hub, hubLogin, hubName, hubPrograms, serveHub } from './docker-hub.ts';
import { commandTimeoutMs, type SshHosts, sshHosts } from './ssh-hosts.ts';

const reason = cannotBoot() ?? missingPrograms('ip', ...hubPrograms);
const quick = 'instances: 1\nmemory: 64Mi\nupdate: {watch: 0s, drain: 0s}\n';

const dockerfile = `FROM team/busybox:stable
RUN --mount=type=secret,id=token --mount=type=secret,id=file mkdir /www && cat /run/secrets/* | wc -c > /www/length
COPY www /www
RUN sleep $(cat /www/pause)
EXPOSE 8080
CMD ["httpd", "-f", "-p", "8080", "-h", "/www"]
`;
const vaggaFile = `containers:
  app: {setup: [!OciImage team/busybox:stable]}
commands:
  build: !Command {container: app, run: "mkdir dist && echo $GREETING > dist/index.html"}
  run: !Command {container: app, run: httpd -f -p 8080 -h /work/dist}
`;

describe.skipIf(skipped(reason === null, "the cluster's builder", reason ?? ''))(
  'a computer that cannot build',
  { timeout: 2 * commandTimeoutMs },
  () => {
    let lab: SshHosts;
    let hub: Hub;
    const deploy = 'cd shop && TOKEN=token-of-anna stellwerk deploy';
    const page = (app: string, path = '') =>
      lab.laptop.must(`curl -sS -m 20 -H 'Host: ${app}.apps.test' http://web1/${path}`);
    const write = (path: string, text: string) => ends(0, `mkdir -p $(dirname ${path}) && cat > ${path}`, text);
    const latest = async () => JSON.parse(await ends(0, 'stellwerk builds shop --json')).builds[0];
    const builder = () => lab.hosts[1]!;

    async function ends(code: number, script: string, input = ''): Promise<string> {
      const said = await lab.run(script, input);
      expect(said.code, said.output).toBe(code);
      return said.output;
    }

    /** Resolves when a step of the build has begun to wait. */
    async function pausedDeploy(seconds: number, version: string) {
      await ends(0, `echo ${seconds} > shop/www/pause; echo ${version} > shop/www/index.html`);
      const ended = lab.run(`echo $$ > pid; cd shop; TOKEN=token-of-anna exec stellwerk deploy`);
      await builder().until(`pgrep -xf 'sleep ${seconds}'`, commandTimeoutMs);
      return { ended };
    }

    beforeAll(async () => {
      lab = await sshHosts(2);
      hub = await serveHub(lab.laptop, true);
      for (const host of lab.hosts)
        await host.must(`echo 10.78.0.3 ${hubName} >> /etc/hosts; cat >> /etc/ssl/certs/ca-certificates.crt`, {
          input: readFileSync(hub.certificate, 'utf8'),
        });
    }, commandTimeoutMs);
    afterAll(async () => {
      await hub?.stop();
      await lab?.stop();
    }, commandTimeoutMs);

    const step = story();

    step('finds the builder enabled after setup, and chooses its hosts', async () => {
      await ends(0, 'stellwerk setup --domain apps.test --acme off root@web1 root@web2');
      expect(await ends(0, 'stellwerk builder')).toMatch(/^The builder is on\..*web1 +idle\nweb2 +idle/s);
      expect(await ends(2, 'stellwerk builder enable --hosts web3')).toContain('there is no host web3');
      expect(await ends(0, 'stellwerk builder enable --exclude web1 --reach 10.78.0.3')).toContain(
        'web1  does not build: it is excluded',
      );
    });

    step('deploys a Dockerfile with a private base image and build secrets, which reach no disk', async () => {
      const secrets = 'build: {secrets: {token: {env: TOKEN}, file: {file: key.txt}}}\n';
      await write('shop/stellwerk.yaml', quick + secrets);
      await write('shop/Dockerfile', dockerfile);
      await ends(0, 'cd shop; mkdir www; echo one > www/index.html; echo 0 > www/pause; printf key-of-anna > key.txt');
      expect(await ends(1, deploy)).toMatch(/The cluster builds, because this computer lacks.*requires a login/s);
      const auth = btoa(hubLogin);
      await write('.docker/config.json', JSON.stringify({ auths: { 'https://index.docker.io/v1/': { auth } } }));
      expect(await ends(0, deploy)).toMatch(/Build \w+ on web2.*Serves after/s);
      expect([await page('shop'), (await page('shop', 'length')).trim()]).toEqual(['one\n', '24']);
      expect(await ends(0, 'stellwerk releases shop')).toMatch(/r1 .* anna/);
      expect((await builder().run(`grep -rlE -- '-of-anna|${auth}' ${cachesFolder} /var/log/verwalter`)).output).toBe(
        '',
      );
    });

    step('sends only the changed file, and finds the log afterwards', async () => {
      expect(await ends(0, `echo two > shop/www/index.html; ${deploy}`)).toMatch(/source +1 of 4 files sent, \d+ B/);
      expect(await page('shop')).toBe('two\n');
      const log = await ends(0, 'stellwerk builds logs shop --to ssh://deploy@web2');
      expect(log).toMatch(/COPY www \/www.*Serves after/s);
      expect(log).not.toContain('mkdir /www');
    });

    step('deploys a vagga.yaml with its build command', async () => {
      await write('blog/vagga.yaml', vaggaFile);
      await write('blog/stellwerk.yaml', `${quick}port: 8080\nbuild-command: build\n`);
      await ends(0, 'cd blog && VAGGAENV_GREETING=hello stellwerk deploy');
      expect(await page('blog')).toBe('hello\n');
    });

    step('can be switched off during the build', async () => {
      const { ended } = await pausedDeploy(601, 'three');
      await lab.laptop.must('kill -KILL $(cat /home/anna/pid)');
      await ended;
      expect((await latest()).exit).toBeNull();
      expect(await ends(0, 'stellwerk builds cancel shop')).toContain('anna has cancelled the build');
      await builder().until('! pgrep -xf "sleep 601"');

      const next = await pausedDeploy(8, 'three');
      await lab.laptop.must('kill -KILL $(cat /home/anna/pid)');
      await next.ended;
      await ends(0, 'stellwerk builds logs shop');
      expect(await page('shop')).toBe('three\n');
    });

    step('learns that the builder is lost, which changes nothing', async () => {
      const { ended } = await pausedDeploy(602, 'four');
      await builder().must('systemctl kill --signal=KILL stellwerk-agent');
      const { code, output } = await ended;
      expect([code, output]).toEqual([1, expect.stringContaining('the agent of web2 has ended during the build')]);
      await builder().until('! pgrep -xf "sleep 602"');
      expect(await page('shop')).toBe('three\n');
    });

    step('loses its builds to --stolen, and their caches', async () => {
      await ends(0, `ssh-keygen -q -t ed25519 -N '' -f ben && stellwerk users add ben ben.pub --apps blog`);
      await ends(0, `cd blog && VAGGAENV_GREETING=thief stellwerk deploy --to ssh://deploy@web1 -i ../ben`);
      expect([await page('blog'), await ends(0, 'stellwerk releases blog')]).toEqual([
        'thief\n',
        expect.stringMatching(/r2 .* ben/),
      ]);
      const findSources = `find ${cachesFolder} -name vagga.yaml`;
      expect(await builder().must(findSources)).not.toBe('');
      const output = await ends(0, 'stellwerk users remove ben --stolen --yes');
      expect(output).toMatch(/blog.*r2/s);
      expect(output).not.toContain('shop');
      // `find` fails if a folder is deleted while it reads.
      await builder().until(`sources=$(${findSources}) && test -z "$sources"`, commandTimeoutMs);
      await ends(0, 'stellwerk rollback blog r1');
      expect(await page('blog')).toBe('hello\n');
    });
  },
);
