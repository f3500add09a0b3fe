// Follows the tutorial and the guides as one story, on a cluster that was upgraded from the last release. The images have
// the programs of this host, so `postgres:17` and `postgres:18` are the same server. The hosts have no package mirror, so
// apt finds no upgrades.
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { cannotBoot } from '../packages/booted.ts';
import { postgresVersion } from '../soak/apps/project.ts';
import { missingPrograms, skipped } from '../support/skipped.ts';
import { story } from '../support/story.ts';
import { commitObstacle } from '../system/upgrade/released.ts';
import { GuideHosts, stepTimeoutMs } from './guides-hosts.ts';
import { guideSteps, guides } from './guides-steps.ts';
import { begin, followTutorial, runStep, sceneOf, story as scenesByGuide } from './guides-story.ts';

const title = 'the commands of the guides';
const reason =
  cannotBoot() ??
  missingPrograms('busybox', 'git', 'ip', 'keepalived', 'mke2fs', 'redis-server') ??
  (postgresVersion() === null ? 'PostgreSQL is missing (apt-get install postgresql)' : commitObstacle());

it.each(guides)('%s.md has one block for each scene of the story, in order', (guide) => {
  const scenes = Object.values(scenesByGuide[guide]);
  expect(
    guideSteps(guide)
      .map(sceneOf)
      .filter((scene) => scenes.includes(scene)),
  ).toEqual(scenes);
});

describe.skipIf(skipped(reason === null, title, reason ?? ''))(title, { timeout: stepTimeoutMs }, () => {
  let hosts: GuideHosts;
  beforeAll(async () => {
    hosts = new GuideHosts();
    await begin(hosts);
  }, stepTimeoutMs);
  afterEach(async ({ task }) => {
    if (task.result?.state !== 'fail') return;
    process.stdout.write((await hosts.type('anna', 'cd; stellwerk status --all || true; stellwerk events')).output);
  }, stepTimeoutMs);
  afterAll(() => hosts?.stop(), stepTimeoutMs);

  const addStep = story();

  addStep('tutorial.md', () => followTutorial(hosts));

  for (const guide of guides) {
    for (const [index, step] of guideSteps(guide).entries()) {
      addStep(`${guide}.md:${step.line}: ${step.script.split('\n')[0]}`, async () => {
        // The reader opens a new terminal for each guide.
        if (index === 0) await hosts.type('anna', 'cd');
        await sceneOf(step).before?.(hosts);
        const output = await runStep(hosts, step);
        await sceneOf(step).after?.(hosts, output);
      });
    }
  }
});
