import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { allOf, programLine } from '../../../src/cli/program/command-lines.ts';
import { escaped, paragraph } from '../../../src/cli/program/manual/roff.ts';
import { manualPages } from '../../../src/cli/program/manual/write.ts';
import { programNames } from '../../../src/cli/program/names.ts';
import { skipped } from '../../support/skipped.ts';

const date = '2025-01-31';
const pages = await manualPages(date);

/** The text as man(1) prints it, without line breaks. */
const shown = (text: string): string => {
  const { stdout } = spawnSync('man', ['-l', '-'], {
    input: text,
    encoding: 'utf8',
    env: { PATH: process.env.PATH, LANG: 'C.UTF-8', MANWIDTH: '1000', MAN_KEEP_FORMATTING: '' },
  });
  return stdout.replaceAll(/\s+/g, ' ');
};
const isThere = (program: string): boolean => spawnSync('sh', ['-c', `command -v ${program}`]).status === 0;

describe('manual pages', () => {
  it('exist for every program and for the long commands of stellwerk', () => {
    expect(pages.map(({ file }) => file).sort()).toEqual(
      [...programNames, 'stellwerk-agent', 'stellwerk-quickstart'].map((name) => `${name}.1`).sort(),
    );
  });

  it.skipIf(skipped(isThere('man'), 'manual pages in man', 'man is missing (apt-get install man-db)'))(
    'are accepted by man without a warning and show every option of --help',
    async () => {
      const folder = mkdtempSync(join(tmpdir(), 'manual-'));
      try {
        for (const { file, text } of pages) {
          writeFileSync(join(folder, file), text);
          const { stderr } = spawnSync('man', ['--warnings', '-l', '-Tutf8', '-Z', join(folder, file)], {
            encoding: 'utf8',
            env: { PATH: process.env.PATH, LANG: 'C.UTF-8' },
          });
          expect([file, stderr]).toEqual([file, '']);
        }
      } finally {
        rmSync(folder, { recursive: true });
      }
      const lithos = shown(pages.find(({ file }) => file === 'lithos.1')?.text ?? '');
      for (const command of allOf(await programLine('lithos'))) {
        const help = command.createHelp();
        for (const option of help.visibleOptions(command)) expect(lithos).toContain(help.optionTerm(option));
      }
    },
  );

  it('have the date that they are given', () => {
    for (const { text } of pages) expect(text).toMatch(/^\.TH "[A-Z-\\]+" 1 "2025-01-31" /);
  });
});

describe('man(7) source', () => {
  it('keeps characters that roff would change', () => {
    expect(escaped('--a \\n it’s `x` ~ ^ ü')).toBe('\\-\\-a \\en it\\(cqs \\(gax\\(ga \\(ti \\(ha \\[u00FC]');
  });

  it('never begins a line of text with a request', () => {
    expect(paragraph('.vagga is a folder')).toBe('\\&.vagga is a folder\n');
    expect(paragraph(`${'x'.repeat(77)} .vagga`)).toBe(`${'x'.repeat(77)}\n\\&.vagga\n`);
  });
});
