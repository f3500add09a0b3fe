import { progressText } from '../../../agent/operations/api.ts';
import type { OperationContext } from '../../../agent/operations/kind.ts';
import { plainText } from '../../../terminal/plain.ts';
import { progressLine } from '../../../terminal/progress-line.ts';

export type Display = Pick<OperationContext, 'print' | 'warn' | 'progress'>;

const [redrawMs, reminderMs] = [100, 10_000];

/** Shows an operation in the terminal. Without one, only a transfer reports its progress, and rarely. */
export function displayOf({ print }: Pick<Display, 'print'>, own: Partial<Display>): Display {
  const line = progressLine(process.stderr);
  let shownMs = performance.now();
  const warn: Display['warn'] = (text) => {
    line.clear();
    if (own.warn) own.warn(text);
    else process.stderr.write(plainText([text]));
  };
  const progress: Display['progress'] = (now) => {
    if (now === null) return line.clear();
    if (performance.now() - shownMs < (line.isLive ? redrawMs : reminderMs)) return;
    shownMs = performance.now();
    if (line.isLive) line.show(progressText(now).replaceAll('\n', '; '));
    else if (now.bytes !== undefined) process.stderr.write(plainText([progressText(now)]));
  };
  return {
    warn,
    progress: own.progress ?? progress,
    print(facts, ...lines) {
      line.clear();
      print(facts, ...lines);
    },
  };
}
