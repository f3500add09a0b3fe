// Shows the steps of a build in the progress of a deployment.
import { shortened } from '../../../base/shortened.ts';
import type { BuildEvent } from '../../../vagga/dockerfile/request.ts';
import type { BuildContext } from './source.ts';

const titleWidth = 50;

interface Running {
  readonly title: string;
  readonly startMs: number;
  line: string;
}

/** Each step that ran leaves a line. The step that printed last is shown while it runs. */
export function buildProgress({ tell, warn, finished, output }: BuildContext): {
  onEvent(event: BuildEvent): void;
  end(): void;
} {
  const running = new Map<string, Running>();
  let latest = '';
  const show = (): void => {
    const name = running.has(latest) ? latest : ([...running.keys()][0] ?? '');
    const step = running.get(name);
    if (step === undefined) return;
    const seconds = Math.floor((performance.now() - step.startMs) / 1000);
    const others = running.size > 1 ? ` (and ${running.size - 1} more)` : '';
    tell(
      `[${name}] ${shortened(step.title, titleWidth)}${others}, ${seconds} s${step.line === '' ? '' : `: ${step.line}`}`,
    );
  };
  const timer = setInterval(show, 200);
  return {
    onEvent(event) {
      if (event.kind === 'warning') return warn(event.text);
      const step = running.get(event.step);
      if (event.kind === 'start') running.set(event.step, { title: event.title, startMs: performance.now(), line: '' });
      if (event.kind === 'output' && step !== undefined) {
        output?.(`[${event.step}] ${event.line}`);
        if (event.line.trim() !== '') [latest, step.line] = [event.step, event.line.trim()];
      }
      if (event.kind !== 'done') return;
      running.delete(event.step);
      finished?.(`[${event.step}] ${shortened(event.title, titleWidth)}`, event.ms);
    },
    end: () => clearInterval(timer),
  };
}
