import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { ensureText } from '../../../src/apps/setup/files.ts';
import { clusterObstacle, DeployCluster } from '../../support/cluster/deploy-cluster.ts';
import { serveImages } from '../../support/cluster/registry.ts';
import { succeed } from '../../support/running.ts';
import { missingPrograms, skipped } from '../../support/skipped.ts';
import { probeImage } from '../../support/stack-images.ts';
import { isThorough } from '../../support/thorough.ts';
import { type Answers, answerAfter, type Project, readProjects, type Step, scriptPath, takeSteps } from './steps.ts';

const obstacle = clusterObstacle() ?? missingPrograms('dnsmasq', 'docker-registry', 'git');
const quick = { update: { watch: '0s', drain: '1s' } };
/** They keep their writes in the same way as `named-volume`, `shared-volume` or `unchanged`. */
const variants = [
  'long-volumes',
  'anonymous-volume',
  'data-folder',
  'volume-of-a-user',
  'volumes-from',
  'user',
  'crash',
];

it.skipIf(skipped(obstacle === null, 'Compose projects beside Docker', obstacle ?? ''))(
  'Compose projects answer as under Docker after a write, a restart, a reboot and a deployment of edits',
  async () => {
    const ofDocker: Record<string, Answers> = parse(readFileSync(join(import.meta.dirname, 'docker.yaml'), 'utf8'));
    const cluster = new DeployCluster(1, 'disk');
    onTestFinished(() => cluster.stop());
    const [env] = await Promise.all([serveImages(cluster, [await probeImage()]), cluster.start()]);
    const host = cluster.entry;
    const outputs = new Map<string, string>();
    const stellwerk = async ({ name }: Pick<Project, 'name'>, ...words: readonly string[]) =>
      (await succeed(cluster.run(words, { cwd: join(cluster.home, name), env }))).output;

    /** The other projects would only repeat these steps. The reboot still restarts all of them. */
    const showsChange = ({ name, write }: Project, step: Step): boolean =>
      isThorough || (write !== undefined && !variants.includes(name)) || ofDocker[name]?.[step] !== undefined;

    await takeSteps(
      {
        home: cluster.home,
        async deploy(project) {
          if (outputs.has(project.name) && !project.edit && !showsChange(project, 'redeploy')) return;
          const cwd = join(cluster.home, project.name);
          const services = parse(readFileSync(join(cwd, 'compose.yaml'), 'utf8')).services as Record<string, object>;
          const used = Object.keys(services).filter((name) => !('profiles' in services[name]!));
          const processes = Object.fromEntries(used.map((name) => [name, quick]));
          ensureText(join(cwd, 'stellwerk.yaml'), JSON.stringify({ name: project.name, tls: 'off', processes }));
          execFileSync('sh', ['-c', 'git init -q && git add -A'], { cwd });
          // An edit may discard what a container has written, which Docker does unasked.
          const consent = outputs.has(project.name) && project.edit ? ['--yes'] : [];
          outputs.set(project.name, await stellwerk(project, 'deploy', ...consent));
        },
        async restart(project) {
          if (showsChange(project, 'restart') || project.compose.includes('depends_on'))
            await stellwerk(project, 'restart');
        },
        async reboot() {
          await host.shutDown();
          await host.switchOn();
        },
        async run({ name }, body) {
          const answer = await host.http(`http://${name}.apps.test${scriptPath}`, { method: 'POST', body });
          if (answer.status !== 200) throw new Error(`${name} answers ${answer.status}`);
          return answer.body;
        },
        async check({ name, differs }, step, read) {
          const expected = differs?.[step] ?? answerAfter(step, ofDocker[name]);
          await expect
            .poll(read, { interval: 500, timeout: 120_000, message: `${name} after the ${step}` })
            .toBe(expected);
          if (name === 'written-files' && step === 'write')
            expect(await stellwerk({ name }, 'status')).toMatch(/web\.0 .* \/var\/lib\/board \(1 file, 4 B\)/);
        },
      },
      readProjects(import.meta.dirname),
    );
    expect(await stellwerk({ name: 'bound-folder' }, 'status')).toMatch(
      /A former web\.0 .* \/srv\/www .*\n.*--fetch web-r1-0/,
    );
    expect(outputs.get('bound-folder')).toContain('/srv/www (1 file, 5 B)');
    const warned = [...outputs].filter(([, output]) => output.includes('This release discards it'));
    expect(warned.map(([name]) => name).sort()).toEqual(['bound-folder']);
  },
  1_200_000,
);
