import { request as clearRequest, type IncomingHttpHeaders, type IncomingMessage } from 'node:http';
import type { RequestOptions } from 'node:https';
import { allowSlowHandshakes } from '../base/slow-handshakes.ts';

export interface ShortAnswer {
  readonly status: number;
  readonly statusText: string;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
}

export class AnswerTimeout extends Error {}

const maxLength = 256 * 1024;

/** One request, by default on a connection of its own. `timeoutMs` limits the whole exchange. Follows no redirects. */
export async function shortRequest(
  url: string,
  { timeoutMs, body, ...options }: RequestOptions & { readonly timeoutMs: number; readonly body?: string },
): Promise<ShortAnswer> {
  const request = url.startsWith('https:') ? (await import('node:https')).request : clearRequest;
  allowSlowHandshakes();
  const sent = request(url, { agent: false, ...options });
  const timer = setTimeout(() => sent.destroy(new AnswerTimeout(`no answer within ${timeoutMs / 1000} s`)), timeoutMs);
  try {
    const answer = await new Promise<IncomingMessage>((resolve, reject) => {
      sent.on('close', () => reject(new Error('the connection was closed')));
      sent.on('response', resolve).on('error', reject).end(body);
    });
    let text = '';
    for await (const chunk of answer.setEncoding('utf8')) {
      text += chunk;
      if (text.length > maxLength) throw new Error('the answer is too long');
    }
    return { status: answer.statusCode ?? 0, statusText: answer.statusMessage ?? '', headers: answer.headers, text };
  } finally {
    clearTimeout(timer);
  }
}
