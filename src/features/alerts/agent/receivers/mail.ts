// Sends a message by SMTP.

import { createTransport } from 'nodemailer';
import { redactCredentials } from '../../../../base/credentials.ts';
import { errorText } from '../../../../base/error-text.ts';
import { allowSlowHandshakes } from '../../../../base/slow-handshakes.ts';
import { proxyFor } from '../../../../http/proxy/choose.ts';
import { plain } from '../../../../terminal/plain.ts';
import { mailSettings } from '../../receivers/address.ts';
import type { Message } from './message.ts';
import type { Receiver } from './receiver.ts';

export interface MailOutcome {
  /** Whether any recipient gets it. */
  readonly isSent: boolean;
  /** Null: all recipients get it. */
  readonly error: string | null;
}

/** For each step. */
const timeoutMs = 10_000;

/** Never rejects. An error has no password, even if the server repeats it. */
export async function sendMail(
  { url, roots }: Pick<Receiver, 'url' | 'roots'>,
  { title, details, output, link }: Message,
): Promise<MailOutcome> {
  const { host, port, tls, login, from, to } = mailSettings(url);
  const forms = login === null ? [] : [login.pass, `\0${login.user}\0${login.pass}`];
  const secrets = forms.flatMap((text) => [text, Buffer.from(text).toString('base64')]);
  allowSlowHandshakes();
  let note = '';
  try {
    const proxy = proxyFor({ needsTunnel: true, host: host.toLowerCase(), port }, process.env);
    note = proxy?.note ?? '';
    const { rejected } = await createTransport({
      host,
      port,
      secure: tls === 'implicit',
      requireTLS: tls === 'starttls',
      ignoreTLS: tls === 'off',
      ...(login !== null && { auth: login }),
      ...(roots !== undefined && { tls: { ca: roots } }),
      ...(proxy !== null && { proxy: proxy.url }),
      connectionTimeout: timeoutMs,
      greetingTimeout: timeoutMs,
      socketTimeout: timeoutMs,
      dnsTimeout: timeoutMs,
    }).sendMail({
      from: { name: 'Stellwerk', address: from },
      to: to.map((address) => ({ name: '', address })),
      // A mail program would decode this sequence, and could show a line break or other characters.
      subject: title.replaceAll('=?', '= ?'),
      text: `${[title, details, output && `Last output:\n${output.replace(/^/gm, '    ')}`, link].filter(Boolean).join('\n\n')}\n`,
      // RFC 3834: no replies about holidays.
      headers: { 'Auto-Submitted': 'auto-generated' },
    });
    return { isSent: true, error: rejected.length === 0 ? null : `the server refuses ${rejected.join(', ')}` };
  } catch (error) {
    const text = plain(redactCredentials(errorText(error), secrets)).slice(0, 300);
    // A reply of the mail server shows that the proxy works.
    const advice = adviceFor(text) || (error instanceof Error && 'responseCode' in error ? '' : note);
    return { isSent: false, error: text + advice };
  }
}

function adviceFor(error: string): string {
  if (/self.signed|unable to (get|verify)/.test(error)) return '. Name its root certificate with --ca-file';
  return /STARTTLS/.test(error) ? '. For a server without TLS, add &tls=off to the URL' : '';
}
