// Validates the router options of a location again, because the author of a release controls only one app.
import { isObject } from '../../base/json.ts';
import { generatedHashPattern } from '../model/copied-data.ts';
import type { RouterOptions } from '../model/router-options.ts';
import { isSitePath } from './names.ts';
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
} from './option-values.ts';

type Test = (value: unknown) => boolean;

function textThat(test: (text: string) => boolean): Test {
  return (value) => typeof value === 'string' && test(value);
}

function listOf(item: Test): Test {
  return (value) => Array.isArray(value) && value.length <= maxEntries && value.every(item);
}

function tableOf(key: (name: string) => boolean, item: Test, max = maxEntries): Test {
  return (value) =>
    isObject(value) &&
    Object.keys(value).length <= max &&
    Object.entries(value).every(([name, each]) => key(name) && item(each));
}

const tests: Readonly<Record<keyof RouterOptions, Test>> = {
  compress: (value) => value === false,
  retry: (value) => value === false,
  streamUploads: (value) => value === true,
  sticky: (value) => value === true,
  http2: listOf(textThat(() => true)),
  basicAuth: tableOf(
    (user) => userPattern.test(user),
    textThat((hash) => hashPattern.test(hash) || generatedHashPattern.test(hash)),
  ),
  allow: listOf(textThat((network) => networkOf(network) === network)),
  login: (value) => value === 'team',
  loginExempt: listOf(textThat(isExemptPath)),
  rateLimit: (value) =>
    isObject(value) &&
    (value.per === 's' || value.per === 'min') &&
    Number.isInteger(value.requests) &&
    Number(value.requests) >= 1 &&
    Number(value.requests) <= maxRequests,
  headers: tableOf(isSitePath, tableOf(isHeaderName, textThat(isHeaderValue), 2 * maxEntries), maxHeaderPaths),
  fallback: textThat(isPagePath),
  errorPages: tableOf((status) => errorStatuses.some((each) => each === status), textThat(isPagePath)),
};

/** An unknown option is a problem too, because it may be a restriction of a later version. */
export function optionsProblem(options: unknown): string | null {
  if (!isObject(options)) return 'its options are not an object';
  const [name] =
    Object.entries(options).find(
      ([each, value]) => !Object.hasOwn(tests, each) || !tests[each as keyof RouterOptions](value),
    ) ?? [];
  return name === undefined ? null : `its option ${JSON.stringify(name.slice(0, 50))} is invalid`;
}
