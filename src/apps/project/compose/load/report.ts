import { makeProblem } from '../../../../config/yaml-source.ts';
import type { ComposeProblem, ComposeProblemKind } from './model.ts';
import type { Origin } from './tree.ts';

interface Subject {
  readonly origin: Origin;
  readonly failed?: true;
}

/** Collects the findings of one run. A value that several services share through an anchor is reported once. */
export class Report {
  readonly problems: ComposeProblem[] = [];
  readonly warnings: ComposeProblem[] = [];
  /** The names that interpolation used. */
  readonly variables = new Set<string>();
  readonly isLenient: boolean;
  readonly #seen = new Set<string>();

  constructor(isLenient = false) {
    this.isLenient = isLenient;
  }

  /** Returns undefined, which the steps of the loader use to remove a value. */
  problem(subject: Subject, message: string, kind: ComposeProblemKind = 'invalid', onceFor?: string): undefined {
    this.#add(this.problems, subject, message, kind, onceFor);
  }

  warning(subject: Subject, message: string, kind: ComposeProblemKind, onceFor?: string): void {
    this.#add(this.warnings, subject, message, kind, onceFor);
  }

  #add(to: ComposeProblem[], subject: Subject, message: string, kind: ComposeProblemKind, onceFor?: string): void {
    const { file, line, column, key } = subject.origin;
    const id = `${kind} ${onceFor ?? `${file}:${line}:${column} ${message}`}`;
    if (subject.failed === true || this.#seen.has(id)) return;
    this.#seen.add(id);
    to.push({ ...makeProblem(file, { line, column }, key, message), kind });
  }
}

/** The subject of a problem that concerns a whole file. */
export function wholeFile(file: string, key = ''): Subject {
  return { origin: { file, line: 0, column: 0, key } };
}
