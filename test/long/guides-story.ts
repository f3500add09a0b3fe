// What happens around the blocks of the guides: the reader's own files, the faults, and the checks of the data.
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { copyVersion, patchVersion } from '../packages/installed.ts';
import { debianPackage, ownVersion } from '../packages/place.ts';
import { linePattern, tutorialSteps } from '../packages/tutorial-steps.ts';
import { postgresVersion } from '../soak/apps/project.ts';
import { busyboxImage, postgresImage, psqlImage, redisImage } from '../support/stack-images.ts';
import { untilPasses } from '../support/until.ts';
import { buildReleasedPackage, lastRelease } from '../system/upgrade/released.ts';
import { addressOf, type GuideHosts } from './guides-hosts.ts';
import { copyProgram, publishImage, receivedFile } from './guides-services.ts';
import { type Guide, type GuideStep, guideText, type User } from './guides-steps.ts';

const newer = patchVersion(90);

interface Scene {
  before?(hosts: GuideHosts): Promise<unknown>;
  /** Matches the output of the block. */
  readonly prints?: RegExp;
  after?(hosts: GuideHosts, output: string): Promise<unknown>;
}

const servers = ['web1', 'web2', 'web3'] as const;
const patiently = { limitMs: 180_000, spares: true };

const shop = `mkdir -p shop/bin shop/www/cgi-bin; cd shop
printf '%s\\n' 'FROM psql:17' 'WORKDIR /app' 'COPY bin bin' 'COPY www www' 'CMD ["httpd", "-f", "-p", "8000", "-h", "www"]' > Dockerfile
cat > bin/migrate <<'END'
#!/bin/sh -e
psql "$DATABASE_URL" -c 'CREATE TABLE IF NOT EXISTS orders (id int)'
END
cat > www/cgi-bin/orders <<'END'
#!/bin/sh
printf 'Content-Type: text/plain\\r\\n\\r\\n'
case $QUERY_STRING in
  key) echo "$PAYMENT_KEY"; exit ;;
  add) psql -q "$DATABASE_URL" -c 'INSERT INTO orders VALUES (0)' ;;
  delete) psql -q "$DATABASE_URL" -c 'DELETE FROM orders' ;;
esac
psql -At "$DATABASE_URL" -c 'SELECT count(*) FROM orders' 2>&1
END
chmod +x bin/migrate www/cgi-bin/orders; git init -q -b main
echo made-up > ~/payment-key.txt
echo 'CREATE TABLE orders AS SELECT generate_series(1, 100) id;' > ~/shop.sql`;

const wiki = (): string => `mkdir -p wiki/data; cd wiki
cat > compose.yaml <<'END'
${/^```yaml\n(.*?)^```$/ms.exec(guideText('compose-project'))?.[1]}END
echo 'first page' > data/index.html; echo data > .gitignore
git init -q -b main; git add .; git commit -qm first`;

const place = (volume: string, host: string): string =>
  `stellwerk volumes list | grep -E '^${volume} .* - +${host} ' || stellwerk volumes move ${volume} ${host}`;

const commit = (text: string): string => `cd ~/shop; echo ${text} > www/index.html; git add .; git commit -qm ${text}`;

/** Starts in the home folder, and leaves the reader's shell where it is. */
async function aside(hosts: GuideHosts, script: string, user: User = 'anna', exitCode = 0): Promise<string> {
  const { code, output } = await hosts.type(user, `(cd\n${script}\n)`);
  expect(code, `${script}\n${output}`).toBe(exitCode);
  return output.trim();
}

const waitFor = (hosts: GuideHosts, script: string) => untilPasses(() => aside(hosts, script), patiently);

async function expectPage(hosts: GuideHosts, url: string, text: string): Promise<void> {
  expect(await aside(hosts, `curl -sS --max-time 30 '${url}'`)).toBe(text);
}

/** Expects this number of orders after the action. */
const orders =
  (count: number, action: 'count' | 'add' | 'delete' = 'count') =>
  (hosts: GuideHosts) =>
    expectPage(hosts, `shop.example.com/cgi-bin/orders?${action}`, String(count));

/** The guides allow the loss of the last seconds. */
const untilCopied = () => sleep(30_000);

const notes = `mkdir notes; cd notes
printf '%s\\n' 'image: busybox:stable' 'run: httpd -f -p 8080 -h /data' 'memory: 32Mi' 'volumes: {/data: data}' 'check: tcp' > stellwerk.yaml
stellwerk deploy
stellwerk exec notes -- sh -c 'echo before the upgrade > /data/index.html'`;

const expectNotes = (hosts: GuideHosts) => expectPage(hosts, 'notes.apps.example.com', 'before the upgrade');

/** Leaves `web1` with an app and data of the last release, upgraded to the package of this checkout. */
export async function begin(hosts: GuideHosts): Promise<void> {
  await hosts.addLaptop(await buildReleasedPackage(), lastRelease);
  await hosts.addServer('web1', '10G');
  const version = postgresVersion() ?? '';
  const postgres = await postgresImage(version, ['psql', 'pg_dump', 'pg_dumpall', 'pg_restore']);
  const others = await Promise.all([busyboxImage(), psqlImage(version), redisImage()]);
  for (const image of [postgres, { ...postgres, name: 'postgres:18' }, ...others])
    publishImage(hosts.machine('laptop'), image);
  await aside(hosts, `stellwerk setup --domain apps.example.com root@web1.example.com\n${notes}`);
  await hosts.replacePackage(debianPackage(), ownVersion);
  await aside(hosts, 'stellwerk hosts upgrade root@web1.example.com');
  await expectNotes(hosts);
}

/** The laptop already has the command. The output of `setup` differs on a host that is set up. */
export async function followTutorial(hosts: GuideHosts): Promise<void> {
  for (const { script, exitCode, output: lines } of tutorialSteps().slice(1)) {
    const { code, output } = await hosts.type('anna', script);
    process.stdout.write(output);
    expect(code, output).toBe(exitCode);
    if (script.startsWith('stellwerk setup')) continue;
    for (const line of lines) expect(output.replace(addressOf('laptop'), '10.78.0.2')).toMatch(linePattern(line));
  }
}

/** Each key is a part of exactly one block of its guide. */
export const story: Readonly<Record<Guide, Readonly<Record<string, Scene>>>> = {
  production: {
    'stellwerk hosts': {
      async before(hosts) {
        for (const name of ['web2', 'web3'] as const) await hosts.addServer(name);
      },
    },
    'ingress address': {
      async before(hosts) {
        for (const name of servers) copyProgram(hosts.machine(name), 'keepalived');
      },
      async after(hosts) {
        hosts.pointAppsTo('203.0.113.80');
        await expectPage(hosts, 'hello.apps.example.com', '<h1>Hello, version 1</h1>');
      },
    },
    'receivers add': { after: (hosts) => aside(hosts, `grep ^ntfy ${receivedFile}; grep ^uptime ${receivedFile}`) },
  },
  'app-with-database': {
    'cat > stellwerk.yaml': { before: (hosts) => aside(hosts, `${shop}\n${commit('first')}`), after: orders(0) },
    'secrets set': { after: (hosts) => expectPage(hosts, 'shop.example.com/cgi-bin/orders?key', 'made-up') },
    'db load': { after: orders(100) },
    '--data-from': {
      before: (hosts) => aside(hosts, commit('second')),
      after: (hosts, output) =>
        expectPage(
          hosts,
          `${/preview:\w+/.exec(output)?.[0]}@shop--staging.apps.example.com/cgi-bin/orders?add`,
          '101',
        ),
    },
    'releases promote': { after: (hosts) => expectPage(hosts, 'shop.example.com', 'second') },
    'volumes list': { prints: /shop\/db-17/, after: orders(100) },
  },
  'compose-project': {
    '--plan': { before: (hosts) => aside(hosts, wiki()) },
    'wiki.apps.example.com': { prints: /^first page$/m },
    'x-stellwerk': { prints: /^first page$/m },
    'redis-cli': { prints: /^PONG$/m },
  },
  'team-and-ci': {
    'users add': {
      before: (hosts) =>
        hosts.machine('laptop').must('cp ~ben/.ssh/*.pub ~anna/ben.pub && cp -r ~anna/shop ~ben && chown -R ben: ~ben'),
    },
    'clusters add': {
      before: (hosts) => aside(hosts, commit('third'), 'ben'),
      async after(hosts) {
        await expectPage(hosts, 'shop.example.com', 'third');
        await hosts.machine('laptop').must('cp -r ~ben/shop ~anna && chown -R anna: ~anna/shop');
      },
    },
    'apps lock': {
      after: async (hosts) =>
        expect(await aside(hosts, `${commit('locked')}; stellwerk deploy`, 'ben', 1)).toContain('until 15:00'),
    },
    'ci github': { after: (hosts) => aside(hosts, 'test -s shop/.github/workflows/deploy-shop.yml') },
    'users remove': {
      after: async (hosts) => expect(await aside(hosts, 'stellwerk status', 'ben', 3)).toContain('Permission denied'),
    },
  },
  'lost-host': {
    'status wiki': {
      async before(hosts) {
        // The scheduler may have put any volume on web3. The guide has these two there.
        await aside(hosts, `${place('wiki/cache-data', 'web3')}\n${place('shop/db-17', 'web3')}`);
        await orders(101, 'add')(hosts);
        await untilCopied();
        // After the move, the database fails over only once it has a receiver again.
        await waitFor(hosts, `stellwerk status shop --json | grep -E '"state": ?"synchronous"'`);
        await hosts.cutPower('web3');
        await waitFor(hosts, `grep '^ntfy.*web3.*wiki' ${receivedFile}`);
      },
      prints: /stellwerk volumes move wiki(\/[\w-]+)?$/m,
    },
    'volumes move': { after: orders(101) },
    'stellwerk setup': {
      async before(hosts) {
        await hosts.addServer('web3');
        copyProgram(hosts.machine('web3'), 'keepalived');
      },
    },
  },
  'restore-data': {
    'apps pause': {
      async before(hosts) {
        await orders(102, 'add')(hosts);
        // `--at 1m` needs an automatic snapshot of that age.
        await sleep(130_000);
        await orders(0, 'delete')(hosts);
      },
    },
    'apps resume': { after: orders(102) },
    'volumes fetch': {
      before: (hosts) => aside(hosts, 'stellwerk exec wiki/web rm /data/index.html'),
      after: (hosts) => expectPage(hosts, 'wiki.example.com', 'first page'),
    },
    '--with-data': {
      async before(hosts) {
        const mistake = `echo 'psql "$DATABASE_URL" -c "DELETE FROM orders"' >> bin/migrate`;
        await aside(hosts, `cd shop; ${mistake}; stellwerk deploy; git checkout bin/migrate`);
        await orders(0)(hosts);
      },
      after: orders(102),
    },
    'backups restore': {
      async before(hosts) {
        await aside(hosts, 'stellwerk backups run');
        await orders(0, 'delete')(hosts);
      },
      after: orders(102),
    },
  },
  'full-disk': {
    'hosts disk': {
      async before(hosts) {
        await aside(hosts, place('shop/db-17', 'web1'));
        // Of the host's folders, only those of Stellwerk and Docker are on the small disk.
        const web1 = hosts.machine('web1');
        const fill = () => web1.must('fallocate -l 10G /var/backups/old-server.tar 2>&1 | grep "No space left"');
        await web1.must('mount --bind /var/lib/docker /var/backups');
        await fill();
        // The pool then gives its unused space back, which is enough to end the shortage.
        await untilPasses(() => web1.must('[ $(df -m --output=avail /var/backups | tail -1) -gt 100 ]'), patiently);
        await untilPasses(async () => {
          await fill();
          await aside(hosts, 'stellwerk status --json | grep disk-full');
        }, patiently);
      },
      after: orders(103, 'add'),
    },
    'volumes move': { after: orders(104, 'add') },
    '--purge': { after: (hosts) => aside(hosts, `tar -xOf wiki-data.tar | grep 'first page'`) },
    'old-server.tar': { prints: /^\/var\/backups\/old-server.tar$/m },
    'limit: 20Gi': { after: (hosts) => waitFor(hosts, `stellwerk volumes list | grep 'shop/db-17.* 20 GiB'`) },
  },
  maintenance: {
    'hosts reboot': {
      before: orders(105, 'add'),
      async after(hosts) {
        expect(hosts.reboots).toBe(3);
        await orders(105)(hosts);
      },
    },
    'hosts drain': { after: orders(105) },
    'hosts upgrade': {
      async before(hosts) {
        await aside(hosts, 'rm -f stellwerk_*.deb');
        copyVersion(hosts.machine('laptop'), '/home/anna', newer);
        await hosts.installClient();
      },
      async after(hosts) {
        for (const name of servers) expect(await hosts.machine(name).must('stellwerk --version')).toContain(newer);
        await orders(105)(hosts);
        await expectNotes(hosts);
      },
    },
    'apps outdated': {
      async before(hosts) {
        const image = await psqlImage(postgresVersion() ?? '');
        publishImage(hosts.machine('laptop'), { ...image, config: { ...image.config, Cmd: ['sh'] } });
      },
      prints: /psql:17.*outdated/,
    },
    '--pull': { after: (hosts) => aside(hosts, 'stellwerk apps outdated --all') },
    'db upgrade': { prints: /105 rows/, after: orders(106, 'add') },
  },
  'two-sites': {
    'stellwerk setup': { before: (hosts) => hosts.addServer('ams1') },
    'switch shop ams': { before: orders(107, 'add'), after: orders(108, 'add') },
    'switch shop fra': { after: orders(109, 'add') },
    'sites takeover': {
      async before(hosts) {
        await untilCopied();
        await Promise.all(servers.map((name) => hosts.cutPower(name)));
        await waitFor(hosts, `stellwerk sites list --to ams | grep 'fra .*silent'`);
      },
      async after(hosts) {
        hosts.pointAppsTo(addressOf('ams1'));
        await orders(110, 'add')(hosts);
        await aside(hosts, `${commit('fourth')}; stellwerk deploy`);
        await expectPage(hosts, 'shop.example.com', 'fourth');
      },
    },
  },
};

export const sceneOf = ({ guide, script }: GuideStep): Scene =>
  Object.entries(story[guide]).find(([part]) => script.includes(part))?.[1] ?? {};

export async function runStep(hosts: GuideHosts, step: GuideStep): Promise<string> {
  const attempt = async (): Promise<string> => {
    const { code, output } = await hosts.type(step.user, step.script);
    expect(code, output).toBe(step.exitCode);
    return output;
  };
  const output = await (step.waits ? untilPasses(attempt, patiently) : attempt());
  process.stdout.write(output);
  expect(output).toMatch(sceneOf(step).prints ?? '');
  return output;
}
