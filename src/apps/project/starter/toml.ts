// Reads single values from the TOML files of package managers. The package manager itself reports mistakes in them.

const text = String.raw`"(?:\\.|[^"\\\n])*"|'[^'\n]*'`;

export function withoutComments(toml: string): string {
  return toml.replace(new RegExp(`(${text})|#.*`, 'g'), '$1');
}

/** The bodies of the tables with this name. An array of tables has several. */
export function tablesOf(toml: string, name: string): readonly string[] {
  return withoutComments(toml)
    .split(/^(?=[ \t]*\[)/m)
    .flatMap((table) => {
      const [, header, body = ''] = /^\s*\[\[?\s*([^\]\n]*?)\s*\]\]?(.*)/s.exec(table) ?? [];
      return header === name ? [body] : [];
    });
}

/** The value of a key in the body of a table, as a list: the strings of an array, one string, or none. */
export function stringsIn(body: string, key: string): readonly string[] {
  const value = new RegExp(String.raw`^\s*${key}\s*=\s*(${text}|\[(?:${text}|[^\]"'])*\])`, 'm').exec(body)?.[1];
  return (value?.match(new RegExp(text, 'g')) ?? []).map((each) => each.slice(1, -1));
}

export function stringsAt(toml: string, table: string, key: string): readonly string[] {
  return tablesOf(toml, table).flatMap((body) => stringsIn(body, key));
}
