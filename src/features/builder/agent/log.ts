// The log of one running build, with its limits.

import { tryParseJson } from '../../../base/json.ts';
import { formatBytes } from '../../../base/quantities.ts';
import { tryParse } from '../../../base/schema.ts';
import type { BuildEvent } from '../api.ts';
import { eventSchema, outputEvent } from '../messages.ts';

const mebibyte = 1024 * 1024;
/** After the limit for output, there is still room for the steps of the deployment. */
export const logLimits = { outputBytes: 4 * mebibyte, bytes: 6 * mebibyte, lineLength: 8_192, lastLines: 100 } as const;
const pageBytes = mebibyte / 2;

const fullText = `[the log exceeds ${formatBytes(logLimits.outputBytes)}; from here on, it has only the last lines of each step, at its end]`;

export class BuildLog {
  /** Each is the JSON of an event. */
  readonly lines: string[] = [];
  #bytes = 0;
  /** The end of the output explains a failure, so it is kept after the limit too. */
  #last: BuildEvent[] = [];
  #omitted = 0;

  add(event: BuildEvent): void {
    if (event.event.kind !== 'output') {
      this.flush();
      this.#keep(event);
      return;
    }
    const line = outputEvent((event.lines[0] ?? '').slice(0, logLimits.lineLength));
    if (this.#bytes < logLimits.outputBytes) {
      this.#keep(line);
      if (this.#bytes >= logLimits.outputBytes) this.#keep(outputEvent(fullText));
    } else if (this.#last.push(line) > logLimits.lastLines) {
      this.#last.shift();
      this.#omitted += 1;
    }
  }

  /** Adds the output that was held back. */
  flush(): void {
    if (this.#omitted > 0) this.#keep(outputEvent(`[${this.#omitted} lines are left out]`));
    for (const event of this.#last) this.#keep(event);
    [this.#last, this.#omitted] = [[], 0];
  }

  #keep(event: BuildEvent): void {
    if (this.#bytes >= logLimits.bytes) return;
    const line = JSON.stringify(event);
    this.#bytes += line.length;
    this.lines.push(line);
  }
}

export function pageOf(
  lines: readonly string[],
  from: number,
): { readonly events: readonly BuildEvent[]; readonly next: number; readonly isComplete: boolean } {
  let [next, bytes] = [from, 0];
  for (; next < lines.length && bytes < pageBytes; next++) bytes += lines[next]?.length ?? 0;
  const events = lines
    .slice(from, next)
    .map((line) => tryParse(eventSchema, tryParseJson(line)) ?? outputEvent('[a damaged line]'));
  return { events, next, isComplete: next >= lines.length };
}
