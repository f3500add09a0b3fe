// Validates the router options of a location again, because the author of a release controls only one app.
import * as v from 'valibot';
import { isObject } from '../../base/json.ts';
import { type Schema, table, text, whole } from '../../base/schema.ts';
import { generatedHashPattern } from '../model/copied-data.ts';
import { isSitePath } from '../model/domain-names.ts';
import type { RouterOptions } from '../model/router-options.ts';
import {
  errorStatuses,
  hashPattern,
  isExemptPath,
  isHeaderName,
  isHeaderValue,
  isPagePath,
  maxEntries,
  maxHeaderPaths,
  maxRequests,
  networkOf,
  userPattern,
} from '../model/router-values.ts';

function textThat(test: (text: string) => boolean): v.GenericSchema<string> {
  return v.pipe(v.string(), v.check(test));
}

function listOf(item: Schema): Schema {
  return v.pipe(v.array(item), v.maxLength(maxEntries));
}

function tableOf(key: v.GenericSchema<string>, item: Schema, max = maxEntries): Schema {
  return v.pipe(table(key, item), v.maxEntries(max));
}

const schemas = new Map<string, Schema>(
  Object.entries({
    compress: v.literal(false),
    retry: v.literal(false),
    streamUploads: v.literal(true),
    sticky: v.literal(true),
    http2: listOf(v.string()),
    basicAuth: tableOf(text(userPattern), v.union([text(hashPattern), text(generatedHashPattern)])),
    allow: listOf(textThat((network) => networkOf(network) === network)),
    login: v.literal('team'),
    loginExempt: listOf(textThat(isExemptPath)),
    rateLimit: v.object({ per: v.picklist(['s', 'min']), requests: whole(1, maxRequests) }),
    headers: tableOf(
      textThat(isSitePath),
      tableOf(textThat(isHeaderName), textThat(isHeaderValue), 2 * maxEntries),
      maxHeaderPaths,
    ),
    fallback: textThat(isPagePath),
    errorPages: tableOf(v.picklist(errorStatuses), textThat(isPagePath)),
  } satisfies Record<keyof RouterOptions, Schema>),
);

/** An unknown option is a problem too, because it may be a restriction of a later version. */
export function optionsProblem(options: unknown): string | null {
  if (!isObject(options)) return 'its options are not an object';
  const [name] = Object.entries(options).find(([each, value]) => !v.is(schemas.get(each) ?? v.never(), value)) ?? [];
  return name === undefined ? null : `its option ${JSON.stringify(name.slice(0, 50))} is invalid`;
}
