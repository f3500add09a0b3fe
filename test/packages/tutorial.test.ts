import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { skipped } from '../support/skipped.ts';
import { story } from '../support/story.ts';
import { blockTimeoutMs } from './manual.ts';
import { cannotRunTutorial, type TutorialHosts, tutorialHosts } from './tutorial-hosts.ts';
import { linePattern, tutorialSteps } from './tutorial-steps.ts';

const reason = cannotRunTutorial();
const steps = tutorialSteps();

describe.skipIf(skipped(reason === null, 'the commands of docs/getting-started/tutorial.md', reason ?? ''))(
  'the commands of docs/getting-started/tutorial.md print what the page shows',
  { timeout: blockTimeoutMs },
  () => {
    let hosts: TutorialHosts;
    beforeAll(async () => {
      hosts = await tutorialHosts();
    }, blockTimeoutMs);
    afterAll(() => hosts?.stop());

    it('finds the commands and their output in the page', () => {
      expect(steps.filter(({ output }) => output.length > 0).length).toBeGreaterThan(8);
    });

    const addStep = story();

    for (const step of steps) {
      addStep(`line ${step.line}: ${step.script.split('\n')[0]}`, async () => {
        const { code, output } = await hosts.run(step);
        expect(code, output).toBe(step.exitCode);
        for (const line of step.output) expect(output).toMatch(linePattern(line));
      });
    }
  },
);
