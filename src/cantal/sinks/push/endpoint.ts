// The address and the credentials of a receiver, of metrics or of alerts.
import { readTextFile } from '../../../base/text-file.ts';
import { type LoadedConfig, loadConfig, type RefusedConfig } from '../../../config/load.ts';
import type { ConfigProblem } from '../../../config/problem.ts';
import { mapping, optional, required } from '../../../config/record.ts';
import { absolutePath, checked, matching, nullable, type Schema, scalar } from '../../../config/schema.ts';

export interface Endpoint {
  /** May have a user and a password. */
  readonly url: string;
  readonly tokenFile: string | null;
  /** By lower-case name. */
  readonly headers?: Readonly<Record<string, string>>;
}

/** They describe the body or the connection, so the sender sets them. */
const reservedHeader =
  /^(?:content-(?:type|encoding|length)|transfer-encoding|host|connection|keep-alive|upgrade|expect)$/;

const url = scalar('an address as http://host:port/path, with special characters in a password as %XX', (text) =>
  /^https?:\/\/[^\s/]+(\/\S*)?$/.test(text) && URL.canParse(text) ? text : null,
);

const headerName = checked(matching(/^[\w!#$%&'*+.^`|~-]+$/, 'the name of a header'), (name) =>
  reservedHeader.test(name.toLowerCase())
    ? { problem: `the agent sets ${name} itself; remove it` }
    : { value: name.toLowerCase() },
);

const headers = checked(mapping(headerName, matching(/^[\t -~]*$/, 'a line of ASCII text')), (all) => ({
  value: Object.fromEntries(all),
}));

export const endpointFields = {
  url: required(url),
  /** The first line is sent as "Authorization: Bearer". The file is read for each request. */
  'token-file': optional(nullable(absolutePath), null),
  headers: optional(headers, {}),
} as const;

/** Reads the file of a receiver. Its problems quote nothing that may be a credential, because they are published. */
export function loadEndpoint<T extends Endpoint>(file: string, schema: Schema<T>): LoadedConfig<T> | RefusedConfig {
  const loaded = loadConfig(file, schema);
  if (loaded.kind === 'refused') return { ...loaded, problems: loaded.problems.map(withoutQuote) };
  const { url, tokenFile, headers } = loaded.value;
  const [first, second] = [
    ...(hasUser(new URL(url)) ? ['url'] : []),
    ...(tokenFile === null ? [] : ['token-file']),
    ...(headers?.authorization === undefined ? [] : ['headers']),
  ];
  if (second === undefined) return loaded;
  const problem = loaded.problemAt(second, `${first} sets the header Authorization too; remove one`);
  return { kind: 'refused', file, unreadable: false, problems: [problem] };
}

function withoutQuote(problem: ConfigProblem): ConfigProblem {
  const [, key] = /^(url|headers|token-file|$)(?:\.|$)/.exec(problem.key) ?? [];
  if (key === undefined) return problem;
  // A long quote is cut before its end.
  return { ...problem, key, message: problem.message.replace(/^".*?(?:"(?=; expected)|$)/s, 'invalid') };
}

function hasUser({ username, password }: URL): boolean {
  return username !== '' || password !== '';
}

export interface EndpointRequest {
  /** Without user and password. */
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  /** Each credential, in the forms in which an error message or an answer might repeat it. */
  readonly secrets: readonly string[];
}

/** Throws if the token cannot be read. */
export function requestTo({ url: given, tokenFile, headers = {} }: Endpoint): EndpointRequest {
  const url = new URL(given);
  const all = { ...headers };
  const { username, password } = url;
  // RFC 7617
  if (hasUser(url)) all.authorization = `Basic ${unescaped(`${username}:${password}`).toString('base64')}`;
  if (tokenFile !== null) all.authorization = `Bearer ${readTextFile(tokenFile).split('\n')[0]?.trim() ?? ''}`;
  [url.username, url.password] = ['', ''];
  const secret = password || username;
  const values = Object.values(all).flatMap((value) => [value, value.replace(/^\w+ /, '')]);
  return {
    url: url.href,
    headers: all,
    secrets: [secret, unescaped(secret).toString(), ...values, url.search.slice(1)],
  };
}

/** For a part of a parsed URL, which is ASCII. A % without two digits stays as it is. */
function unescaped(text: string): Buffer {
  const bytes = text.replace(/%([\da-f]{2})/gi, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));
  return Buffer.from(bytes, 'latin1');
}
