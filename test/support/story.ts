import { beforeEach, it } from 'vitest';

type Run = () => unknown;
type AddStep = (name: string, run: Run, timeoutMs?: number) => void;
export type Story = AddStep & { readonly skipIf: (isSkipped: unknown) => AddStep };

interface Step {
  readonly name: string;
  readonly run: Run;
  outcome?: Promise<unknown>;
}

/** The waits inside the steps have their own limits. */
const catchUpMs = 3_600_000;

/**
 * For tests that continue each other, because a new cluster for each would take too long. Call it in their `describe`,
 * and use its result instead of `it`. Each step first runs the earlier ones that have not run, so it also passes alone
 * and in any order. A failure skips the remaining steps, whose own failures would only mislead.
 *
 * Vitest collects a nested `describe` after its parent. So a step that follows one must be in a `describe` too.
 */
export function story(): Story {
  const steps: Step[] = [];
  let failed: string | null = null;
  const once = (step: Step): Promise<unknown> => (step.outcome ??= (async () => step.run())());

  beforeEach(async ({ task, skip, onTestFailed }) => {
    const index = steps.findIndex(({ name }) => name === task.name);
    if (index < 0) return;
    if (failed !== null) skip(`"${failed}" has failed`);
    onTestFailed(() => {
      failed = task.name;
    });
    for (const earlier of steps.slice(0, index)) await once(earlier);
  }, catchUpMs);

  const skipIf: Story['skipIf'] = (isSkipped) => (name, run, timeoutMs) => {
    if (steps.some((step) => step.name === name)) throw new Error(`the story has two steps named "${name}"`);
    const step = { name, run };
    if (!isSkipped) steps.push(step);
    it.skipIf(isSkipped)(name, () => once(step), timeoutMs);
  };
  return Object.assign(skipIf(false), { skipIf });
}
