import { expect, it } from 'vitest';
import { loadHints } from '../../../src/features/databases/load-hints.ts';

it.each([
  ['pg_restore: error: unsupported version (1.16) in file header', 'pg_restore -f'],
  ["ERROR 1273 (HY000) at line 25: Unknown collation: 'utf8mb4_0900_ai_ci'", 'another engine'],
  ["Variable 'sql_mode' can't be set to the value of 'NO_AUTO_CREATE_USER'", 'Remove that mode'],
  ['FATAL:  sorry, too many clients already', 'max_connections'],
  ['connection to server at "old.test", port 5432 failed: timeout expired', 'key reaches'],
  ['connection to server at "old.test", port 5432 failed: FATAL:  password authentication failed', null],
  ['connection to server at "127.0.0.1", port 5432 failed: Connection refused', null],
])('the hint for "%s" has: %s', (reason, part) =>
  expect(loadHints('postgres://old.test/a', reason)).toEqual(part ? [expect.stringContaining(part)] : []),
);
