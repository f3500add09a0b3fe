// The files in cases/ hold Dockerfiles, each with the result that Docker built from it:
//
//     === the name of the case
//     #: arg NAME=VALUE        optional; also `secret ID=VALUE`, `target STAGE` and `ignore PATTERN`
//     FROM …
//     --- Docker 26.1.5        written by scripts/record-dockerfiles.mjs, like the lines after it
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export interface Case {
  readonly file: string;
  readonly name: string;
  /** The Dockerfile and the options. */
  readonly source: string;
  /** The program that built `result`. */
  readonly builder: string;
  readonly result: string;
}

export interface Inputs {
  readonly text: string;
  readonly ignore: string;
  readonly target: string | null;
  /** `NAME=VALUE` */
  readonly args: readonly string[];
  readonly secrets: readonly string[];
}

export function readCases(folder: string): readonly Case[] {
  return readdirSync(folder).flatMap((file) =>
    readFileSync(join(folder, file), 'utf8')
      .split(/^=== /m)
      .slice(1)
      .map((text) => {
        const [, name = '', source = '', builder = '', result = ''] =
          /^([^\n]*)\n(.*?)(?:\n--- ([^\n]*)\n(.*))?$/s.exec(text) ?? [];
        return { file, name, source: source.trimEnd(), builder, result: result.trim() };
      }),
  );
}

export function writeCases(folder: string, cases: readonly Case[]): void {
  for (const file of new Set(cases.map((each) => each.file))) {
    const texts = cases
      .filter((each) => each.file === file)
      .map(({ name, source, builder, result }) => `=== ${name}\n${source}\n--- ${builder}\n${result}\n`);
    writeFileSync(join(folder, file), texts.join('\n'));
  }
}

/** `server` is the address of the files for ADD. Each build gets it as the argument SERVER. */
export function inputsOf({ source }: Case, server: string): Inputs {
  const option = (name: string): string[] => source.match(new RegExp(`(?<=^#: ${name} ).*`, 'gm')) ?? [];
  return {
    text: `${source.replace(/^#: .*\n/gm, '')}\n`,
    ignore: option('ignore').join('\n'),
    target: option('target')[0] ?? null,
    args: [...option('arg'), `SERVER=${server}`],
    secrets: option('secret'),
  };
}
