// A dump of MySQL or MariaDB may write its database before the names of its objects. The database has another name here.

const name = String.raw`(?:\x60(?:[^\x60]|\x60\x60)+\x60|[\w$\x80-\xff]+)`;
const text = String.raw`'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"|(?:--\s|#)[^\n]*|/\*(?!M?!).*?\*/`;
/** In these functions, a column follows the word. */
const from = String.raw`FROM(?<!\b(?:EXTRACT|TRIM|SUBSTR|SUBSTRING|MID)\s*\((?:'[()]'|[^()]|\([^()]*\))*)`;
const nextTable = String.raw`,(?=\s*${name}\.)(?<=\b(?:${from}|UPDATE)\s(?:\s*${name}(?:\.${name})?(?:\s+AS)?(?:\s+${name})?\s*,)+)\s*`;
/** Elsewhere, the first of two names is a table, which may be named like its database. */
const lead = [
  from,
  'TABLES?|EXISTS|INTO|REFERENCES|JOIN|(?<!KEY\\s)UPDATE(?!\\s+ON\\s)|VIEW|TRIGGER|PROCEDURE|FUNCTION|EVENT|SEQUENCE|CALL',
  String.raw`(?:NEXT|LAST|SET)VAL|VALUE\s+FOR|(?:INSERT|UPDATE|DELETE|INDEX\s+${name})\s+ON`,
].join('|');
const marks = new RegExp(
  String.raw`${text}|((?:${lead})[\s(]+|${nextTable})(${name})\.|(${name})\.(?=${name}[.(])|${name}`,
  'gis',
);
const rows = /^(?:INSERT|REPLACE)\s[^'"]*?(?:\bVALUES\b|['"])/i;

function unquoted(identifier: string): string {
  return identifier.replaceAll('`', '');
}

export function unqualified(statement: string, database: string): string {
  // The rows are most of a dump.
  const head = rows.exec(statement)?.[0] ?? statement;
  if (database === '' || !head.includes(unquoted(database))) return statement;
  const bare = head.replace(marks, (whole, start = '', first?: string, ofThree?: string) =>
    unquoted(first ?? ofThree ?? '') === unquoted(database) ? start : whole,
  );
  return bare + statement.slice(head.length);
}
