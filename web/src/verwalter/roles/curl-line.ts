import { pathOf } from '../../../../src/http/endpoint.ts';

/** Safely quoted for a POSIX shell. */
export function curlLine(origin: string, button: Readonly<Record<string, unknown>>): string {
  const body = JSON.stringify({ button }).replaceAll("'", "'\\''");
  return `curl -H "Authorization: Bearer $TOKEN" -H 'content-type: application/json' ${origin}${pathOf('POST /v1/wait_action')} -d '${body}'`;
}
