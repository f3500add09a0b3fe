import { formatDuration } from '../../base/durations.ts';
import type { Kill } from '../../lithos/tree/status.ts';
import { appOfSandbox, parseInstance } from './names.ts';

/** Words a kill in the terms that the user knows: those of stellwerk.yaml for an app, otherwise those of lithos. */
export function describeKill({ sandbox, process, timeoutMs }: Kill): Record<'subject' | 'text' | 'advice', string> {
  const app = appOfSandbox(sandbox);
  const subject = app === null ? `${sandbox}/${process}` : `${app}/${parseInstance(process)?.process ?? process}`;
  return {
    subject,
    text: `${subject} did not end within ${formatDuration(timeoutMs)} after its stop signal and was killed`,
    advice: killAdvice(sandbox),
  };
}

export function killAdvice(sandbox: string): string {
  if (appOfSandbox(sandbox) === null)
    return 'It may have lost unsaved work. Set stop-signal or kill-timeout in the container config.';
  return 'It may have lost unsaved work. If it has no handler for the signal, like plain Node.js, set "init: true" in stellwerk.yaml. Otherwise set stop-signal or stop-within there.';
}
