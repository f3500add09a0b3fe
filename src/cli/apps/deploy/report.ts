import { stripVTControlCharacters } from 'node:util';
import type { LogLine } from '../../../agent/logs/api.ts';
import { plain, plainText } from '../../../terminal/plain.ts';
import { type ProgressLine, progressLine } from '../../../terminal/progress-line.ts';

const textWidth = 68;
/** How often a step that is under way is shown without a terminal. */
const reminderMs = 10_000;

export function seconds(ms: number): string {
  return `${(tenths(ms) / 1000).toFixed(1)} s`;
}

/** Rounds to a tenth of a second. */
function tenths(ms: number): number {
  return Math.round(ms / 100) * 100;
}

/** The output of a deployment: one line per step, or one JSON object per event. */
export class Report {
  readonly #isJson: boolean;
  readonly #line: ProgressLine;
  readonly #warnings = new Set<string>();
  #printedMs = performance.now();
  #totalMs = 0;

  constructor(isJson: boolean) {
    this.#isJson = isJson;
    this.#line = progressLine(process.stdout, !isJson);
  }

  print(event: { readonly kind: string; readonly [field: string]: unknown }, lines: readonly string[]): void {
    this.clear();
    this.#printedMs = performance.now();
    const all = this.#isJson ? [JSON.stringify(event)] : lines.flatMap((line) => line.split('\n')).map(plain);
    process.stdout.write(all.map((line) => `${line}\n`).join(''));
  }

  /** The sum of all steps. */
  get totalMs(): number {
    return this.#totalMs;
  }

  /** Each step begins where the last one has ended, and the first one with the process. So the times add up. */
  step(step: string, text: string, endMs = performance.now()): void {
    const [first = '', ...more] = text.split('\n');
    const startMs = this.#totalMs;
    this.#totalMs = Math.max(startMs, Math.round(endMs));
    this.print({ kind: 'step', step, text, ms: this.#totalMs - startMs }, [
      `${stepLine(step, first.padEnd(textWidth))} ${seconds(tenths(this.#totalMs) - tenths(startMs)).padStart(7)}`,
      ...more.map((line) => stepLine('', line)),
    ]);
  }

  /** Work within a step that is printed later. Several parts may overlap. */
  part(step: string, text: string, ms: number): void {
    this.print({ kind: 'step', step, text, ms: Math.round(ms), part: true }, [
      stepLine(step, `${text} (${seconds(ms)})`),
    ]);
  }

  progress(step: string, text: string): void {
    const line = plain(stepLine(step, `${text} ...`));
    if (this.#line.isLive) this.#line.show(line);
    else if (performance.now() - this.#printedMs >= reminderMs) this.print({ kind: 'progress', step, text }, [line]);
  }

  log(lines: readonly LogLine[]): void {
    for (const line of lines) this.print({ kind: 'log', ...line }, [`    ${stripVTControlCharacters(line.text)}`]);
  }

  /** A line that a build has printed. */
  output(text: string): void {
    this.#aside({ kind: 'output', text }, stripVTControlCharacters(text));
  }

  /** Says as which kind the project is deployed. In JSON, the note also has the fields of the decision. */
  decision(fields: object, text: string): void {
    this.#aside({ kind: 'note', text, ...fields }, text);
  }

  note(text: string): void {
    this.#aside({ kind: 'note', text }, `note: ${text}`);
  }

  /** Goes to standard error, unless the output is JSON. */
  #aside(event: { readonly kind: string; readonly text: string }, line: string): void {
    this.print(event, []);
    if (!this.#isJson) process.stderr.write(plainText([line]));
  }

  /** Each text is printed once. */
  warn(text: string): void {
    if (this.#warnings.has(text)) return;
    this.#warnings.add(text);
    this.#aside({ kind: 'warning', text }, `warning: ${text}`);
  }

  /** Removes the line that is being redrawn. */
  clear(): void {
    this.#line.clear();
  }
}

function stepLine(step: string, text: string): string {
  return `  ${step.padEnd(8)}${text}`;
}
