// The table of docs/reference/routes.md. OpenAPI cannot describe WebSockets.
import { markdownTable } from '../../src/base/markdown-table.ts';
import { markdownText } from '../../src/base/markdown-text.ts';
import type { Answer } from '../../src/http/endpoint.ts';

export type RouteIndex = Answer<'GET /v1'>;

export function routeTables({ streams }: RouteIndex): Readonly<Record<string, string>> {
  const sockets = streams
    .filter(({ path }) => !path.startsWith('/v1/peer/'))
    .map(({ path, summary }) => [`\`${path}\``, markdownText(summary.replace(/^WebSocket:? /, ''))]);
  return { WebSockets: markdownTable(['path', 'purpose'], sockets) };
}
