import { existsSync } from 'node:fs';
import { decodeText } from '../../../../base/decode-text.ts';
import { relative } from '../../../../base/local-path.ts';
import { readAtMost, withLineFeeds } from '../../../../base/text-file.ts';
import { maxFileBytes } from './budget.ts';
import { readDocuments } from './documents.ts';
import { type EnvValues, readEnvFile } from './env-file.ts';
import type { Lookup } from './interpolate.ts';
import type { ComposeRequest } from './model.ts';
import type { Report } from './report.ts';
import { masked, sliceText, variableText } from './text.ts';
import { type Mapping, scalar, stringOf, type Tree, textOf } from './tree.ts';
import type { EnvFileRole, EnvFileTrace } from './variable-trace.ts';

interface EnvOptions {
  readonly isRequired?: boolean;
  readonly isRaw?: boolean;
}

/** Reads files. Each is given as the value that names it, with an absolute path, so that a problem points there. */
export class Files {
  readonly #folder: string;
  readonly #report: Report;
  readonly #request: Pick<ComposeRequest, 'standIns' | 'contents'>;
  readonly #documents = new Map<string, readonly Mapping[] | null>();

  /** `folder`: file names in problems are relative to it. */
  constructor(folder: string, report: Report, request: Pick<ComposeRequest, 'standIns' | 'contents'> = {}) {
    this.#request = request;
    this.#folder = folder;
    this.#report = report;
  }

  nameOf(path: Tree): string {
    return relative(this.#folder, stringOf(path)) || '.';
  }

  /** Returns null after a problem. */
  documents(path: Tree): readonly Mapping[] | null {
    const file = this.nameOf(path);
    if (!this.#documents.has(file)) {
      const bytes = this.#read(path, true);
      if (bytes === null) return null;
      this.#documents.set(file, readDocuments(file, bytes, this.#report));
    }
    return this.#documents.get(file) ?? null;
  }

  /** Like `addVariables`, but a stand-in can take the place of a missing file. */
  addEnvFile(path: Tree, role: EnvFileRole, values: EnvValues, outer: Lookup, options: EnvOptions): EnvFileTrace {
    const file = this.nameOf(path);
    const [trace, standIn] = [this.#report.trace.file(file), this.#request.standIns?.files.get(file)];
    trace.roles.add(role);
    const isMissing = !this.#request.contents?.has(stringOf(path)) && !existsSync(stringOf(path));
    if (isMissing && standIn !== undefined && (standIn.isWhole || role !== 'service')) {
      trace.state = 'replaced';
      for (const [name, value] of standIn.values) {
        const origin = { file, line: 0, column: 0, key: name };
        if (value !== null || role === 'service')
          values.set(name, scalar({ origin }, value === null ? null : variableText(name, value)));
      }
      return trace;
    }
    const before = new Map(values);
    if (this.addVariables(path, values, outer, options)) trace.state = 'read';
    else if (role === 'service') trace.state = 'missing';
    for (const [name, other] of this.#request.standIns?.replaced?.get(file) ?? []) {
      const own = values.get(name);
      const next = other === null ? before.get(name) : own && scalar(own, variableText(name, other));
      if (next === undefined) values.delete(name);
      else values.set(name, next);
    }
    for (const [name, value] of values) if (value.origin.file === file) trace.values.set(name, stringOf(value));
    return trace;
  }

  /** Returns whether the file was read. */
  addVariables(
    path: Tree,
    values: EnvValues,
    outer: Lookup,
    { isRequired = true, isRaw = false }: EnvOptions = {},
  ): boolean {
    const bytes = this.#read(path, isRequired);
    if (bytes === null || !this.#report.affords(path, { characters: bytes.length })) return false;
    const text = withLineFeeds(decodeText(bytes));
    readEnvFile({ file: this.nameOf(path), text, isRaw }, values, outer, this.#report);
    return true;
  }

  #read(path: Tree, isRequired: boolean): Buffer | null {
    const text = textOf(path);
    const inside = text.value.startsWith(`${this.#folder}/`) ? sliceText(text, this.#folder.length + 1) : text;
    const name = text.marks.length === 0 ? this.nameOf(path) : masked(inside);
    try {
      const bytes = this.#request.contents?.get(text.value) ?? readAtMost(text.value, maxFileBytes);
      if (bytes !== null) this.#request.contents?.set(text.value, bytes);
      if (bytes === null) this.#report.problem(path, `${name} is too large; expected at most ${maxFileBytes} bytes`);
      return bytes;
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === 'ENOENT' || code === 'ENOTDIR') {
        const message = `the file ${name} does not exist; create it or correct the path`;
        if (isRequired) this.#report.problem(path, message, 'missing-file');
      } else if (code === 'EISDIR') {
        if (isRequired) this.#report.problem(path, `${name} is a folder; expected a file`);
      } else this.#report.problem(path, `cannot read ${name} (${code}); check its path and permissions`);
      return null;
    }
  }
}
