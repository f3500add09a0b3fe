import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { describe, expect, it } from 'vitest';
import { adapted } from '../../../src/features/databases/dumps/adapt.ts';
import { formatOf } from '../../../src/features/databases/dumps/format.ts';
import type { Dialect } from '../../../src/features/databases/dumps/statements.ts';
import { mariadb } from '../../../src/features/databases/mysql.ts';
import { postgres } from '../../../src/features/databases/postgres.ts';
import { valkey } from '../../../src/features/databases/redis.ts';

async function adapt(dialect: Dialect, text: string, chunkBytes = 2 ** 16): Promise<string> {
  const bytes = Buffer.from(text);
  const chunks = Array.from({ length: Math.ceil(bytes.length / chunkBytes) }, (_, at) =>
    bytes.subarray(at * chunkBytes, (at + 1) * chunkBytes),
  );
  return (await buffer(adapted(dialect, Readable.from(chunks)))).toString().slice(0, -1);
}

/** A line that begins with a minus sign and a space is left out of the result. */
const dumps: Readonly<Record<Dialect, string>> = {
  postgres: String.raw`-- PostgreSQL database dump
- \restrict abc
- SET transaction_timeout = 0;
- DROP DATABASE shop;
- CREATE DATABASE shop
-   WITH ENCODING = 'UTF8';
- \connect shop
- ALTER TABLE ONLY public.notes DROP CONSTRAINT notes_pkey;
CREATE FUNCTION f(a int, b int) RETURNS void AS $_$
GRANT ALL ON notes TO u1;
\connect other
$_$ LANGUAGE sql; /* a /* nested ' */ comment */
- ALTER FUNCTION public.f(a integer, b integer) OWNER TO "u""1";
CREATE TABLE notes (a$b$ text DEFAULT E'it\'s;
REVOKE ALL;', "ü;" text DEFAULT 'C:\');
- ALTER TABLE public.notes OWNER TO u1;
ALTER TABLE notes ADD c int, OWNER TO u1;
COPY public.notes (a) FROM stdin;
GRANT it's;
\N
\\.
\.
DROP TABLE notes;
- GRANT SELECT ON TABLE public.notes TO u1;
-- PostgreSQL database dump complete
`,
  mysql: String.raw`- /*M!999999\- enable the sandbox mode */
-- MariaDB dump 10.19
- SET @@GLOBAL.GTID_PURGED=/*!80000 '+'*/ 'a:1-5';
- CREATE DATABASE /*!32312 IF NOT EXISTS*/ shop /*!40100 DEFAULT CHARACTER SET utf8mb4 */;
- USE shop;
CREATE TABLE notes (a text); # it's a comment
INSERT INTO notes VALUES ('it\'s;
USE other; DEFINER=a@b \\'), ("*/;"), (1--1);
DELIMITER ;;
CREATE PROCEDURE p() BEGIN SELECT 1;
GRANT ALL ON x TO y; END ;;
DELIMITER ;
-- Dump completed on 2026-01-01
`,
};

describe.each(['postgres', 'mysql'] as const)('an SQL dump for %s', (dialect) => {
  const dump = dumps[dialect].replace(/^- /gm, '');

  it.each([1, 7, 2 ** 16])('loses only the statements about its origin, in chunks of %d bytes', async (chunkBytes) => {
    expect(await adapt(dialect, dump, chunkBytes)).toBe(dumps[dialect].replace(/^- .*/gm, ''));
  });

  it('is refused if it is cut anywhere before its last comment', async () => {
    for (let length = 0; length < dump.lastIndexOf('complete'); length++)
      await expect(adapt(dialect, dump.slice(0, length)), dump.slice(0, length)).rejects.toThrow();
  });
});

it.each<[Dialect, string, string]>([
  ['postgres', 'CREATE TABLE a ();\n\\connect other\nCREATE TABLE b ();', 'several databases'],
  ['mysql', 'USE a; CREATE TABLE a (b int); USE b;', 'several databases'],
  ['postgres', 'CREATE TABLE a ();\n\\q\n', 'command for the client'],
  ['mysql', 'START TRANSACTION; CREATE TABLE a (b int);', 'within a transaction'],
  ['postgres', 'INSERT INTO a VALUES (1);', 'db console'],
])('a script for %s is refused: %j', (dialect, text, reason) => expect(adapt(dialect, text)).rejects.toThrow(reason));

it('a view or trigger loses its definer', async () => {
  const trigger =
    '/*!50003 CREATE*/ /*!50017 DEFINER=`old`@`%`*/ /*!50003 TRIGGER t BEFORE INSERT ON a FOR EACH ROW DO 1 */;';
  expect(await adapt('mysql', trigger)).toBe(trigger.replace('DEFINER=`old`@`%`', ''));
});

it('a view loses the name of its own database', async () => {
  const view = (own: string) => `CREATE VIEW v AS SELECT shop.id, 'FROM shop.a' FROM ${own}shop JOIN other.b;`;
  expect(await adapt('mysql', `USE \`shop\`;${view('shop.')}`)).toBe(view(''));
});

it.each([
  "/* don't change */ UPDATE ~a SET url = 'https://shop.example.com/'",
  "SELECT EXTRACT(YEAR FROM shop.created), TRIM(lower('X') FROM shop.name), TRIM(')' FROM shop.name) FROM ~shop",
  'SELECT SUBSTRING(~a.b FROM ~a.c), TRIM((SELECT b FROM ~a)), ~plus(1, shop.id) FROM ~a AS x, ~shop ORDER BY b, shop.id',
])('a routine loses its database only at each ~ of: %s', async (body) => {
  const routine = (own: string) => `CREATE PROCEDURE p() ${body.replaceAll('~', own)};`;
  expect(await adapt('mysql', `USE shop;${routine('shop.')}`)).toBe(routine(''));
});

it('a dump of another engine, or no dump, is refused by its first bytes', () => {
  expect(formatOf(postgres, Buffer.from('PGDMP\x01\x0f\0'))).toBe('custom');
  expect(() => formatOf(mariadb, Buffer.from('--\n-- PostgreSQL database dump\n'))).toThrow('dump of PostgreSQL');
  expect(() => formatOf(valkey, Buffer.from('SET a 1'))).toThrow('not an RDB file');
  expect(() => formatOf(postgres, Buffer.from('PK\x03\x04\0'))).toThrow('unpack it first');
  expect(() => formatOf(postgres, Buffer.alloc(0))).toThrow('empty');
});
