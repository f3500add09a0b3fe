import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runTestFile } from '../../../cantal/promql/reference.ts';
import { skipped } from '../../../support/skipped.ts';

const folder = process.env.STELLWERK_PROMQL_TESTS ?? '';
const missing = skipped(
  existsSync(folder),
  'test files of Prometheus',
  'STELLWERK_PROMQL_TESTS names no folder with promql/promqltest/testdata of Prometheus',
);

test.skipIf(missing)(
  'the test files of Prometheus hold, apart from native histograms and what is refused by name',
  () => {
    const names = readdirSync(folder).filter((name) => name.endsWith('.test'));
    const outcomes = names.flatMap((name) => runTestFile(name, readFileSync(join(folder, name), 'utf8')));
    const counted = outcomes.filter(({ kind }) => kind !== 'native');
    const of = (kind: string) => outcomes.filter((outcome) => outcome.kind === kind);
    expect(of('wrong')).toEqual([]);
    expect(of('passed').length / counted.length).toBeGreaterThan(0.95);
  },
);
