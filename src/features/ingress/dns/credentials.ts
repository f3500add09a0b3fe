// The secrets of the account binding and of DNS providers. No message contains a value.
import * as v from 'valibot';
import { isObject, tryParseJson } from '../../../base/json.ts';
import { table, text, tryParse } from '../../../base/schema.ts';

export type Variables = Readonly<Record<string, string>>;

/** With these, lego would load code, read or write files of the host, or take other options. */
const refusedName = /^(?:LD_|LEGO_(?!DISABLE_CNAME_SUPPORT$))|_(?:FILE|PATH|DIR|APPLICATION_CREDENTIALS)$/;

const variablesSchema = table(text(/^[A-Z][A-Z\d]*(?:_[A-Z\d]+)+$/), v.pipe(v.string(), v.excludes('\0')));

/** Reads the JSON text of a provider's variables. The messages of the parsers would quote parts of it. */
export function checkedVariables(json: string): Variables {
  const given = tryParseJson(json);
  if (!isObject(given) || Object.keys(given).length === 0)
    throw new Error('the credentials are missing; expected lines such as CF_DNS_API_TOKEN=VALUE');
  const variables = tryParse(variablesSchema, given);
  if (variables === undefined)
    throw new Error(
      'the credentials have an invalid variable; a name needs capitals and an underscore, as in CF_DNS_API_TOKEN',
    );
  const refused = Object.keys(variables).find((name) => refusedName.test(name));
  if (refused !== undefined)
    throw new Error(`${refused} is not allowed: it would give the provider's program access to the host`);
  return variables;
}

/** Only if the variables mean the same to lego. It has further ones, and another default for the algorithm of TSIG. */
export function suitsBuiltIn(code: string, variables: Variables): boolean {
  const names = Object.keys(variables).sort();
  if (code === 'cloudflare') {
    const areKnown = names.every((name) =>
      /^(?:(?:CF|CLOUDFLARE)_(?:DNS|ZONE)_API_TOKEN|CLOUDFLARE_BASE_URL)$/.test(name),
    );
    return areKnown && Boolean(variables.CF_DNS_API_TOKEN || variables.CLOUDFLARE_DNS_API_TOKEN);
  }
  if (code === 'rfc2136')
    return names.join() === 'RFC2136_NAMESERVER,RFC2136_TSIG_ALGORITHM,RFC2136_TSIG_KEY,RFC2136_TSIG_SECRET';
  return code === 'hook';
}

/** The values that must not appear in a message. */
export function secretsIn(variables: Variables): readonly string[] {
  const isSetting = /_(?:NAMESERVER|ALGORITHM|REGION|TIMEOUT|INTERVAL|TTL|SUPPORT)$/;
  return Object.entries(variables).flatMap(([name, value]) =>
    isSetting.test(name)
      ? []
      : [value, encodeURIComponent(value), ...value.split(/[\n:,]/).filter(({ length }) => length > 7)],
  );
}
