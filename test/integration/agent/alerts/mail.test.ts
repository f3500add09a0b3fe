import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { sendMail } from '../../../../src/features/alerts/agent/receivers/mail.ts';
import { messageOf } from '../../../../src/features/alerts/agent/receivers/message.ts';
import { context, crash } from '../../../agent/alerts/examples.ts';
import { type MailServer, mailLogin, noMailServer, startMailServer } from '../../../agent/alerts/mail-server.ts';

describe.skipIf(noMailServer)('a mail', () => {
  let server: MailServer;
  beforeAll(async () => {
    server = await startMailServer();
  });
  afterAll(() => server?.stop());

  const sent = { isSent: true, error: null };
  const at = (port: keyof MailServer['ports']) => `127.0.0.1:${server.ports[port]}?to=ops@example.com`;
  const send = (url: string, notification = crash()) =>
    sendMail({ url, roots: readFileSync(server.certificateFile, 'utf8') }, messageOf([notification], context));

  it.each([
    ['smtp', 'starttls'],
    ['smtps', 'implicit'],
  ] as const)('arrives by %s with TLS and a login', async (scheme, port) => {
    expect(await send(`${scheme}://${mailLogin}@${at(port)}`)).toEqual(sent);
    expect(await server.nextMail()).toMatchObject({
      ...{ to: ['ops@example.com'], isEncrypted: true, isAuthenticated: true },
      headers: { from: 'Stellwerk <me@example.com>', subject: '[error] shop/web keeps failing: exit code 1' },
      text: expect.stringMatching(/ {4}the database refuses connections\n\nhttp:\/\/10.0.0.1:8379\/app\?name=shop\n$/),
    });
  });

  it('keeps the text of an app out of its headers and of the protocol', async () => {
    const message = 'größer\r\nBcc: x@example.com =?utf-8?q?=0A?=';
    const output = ['.', 'RCPT TO:<x@example.com>'];
    expect(await send(`smtp://${at('plain')}&tls=off`, crash({ message, output }))).toEqual(sent);
    const { to, headers, text } = await server.nextMail();
    expect(to).toEqual(['ops@example.com']);
    expect(headers.subject).toMatch(/^\[error\] größer +Bcc: x@example.com = \?utf-8\?q\?=0A\?=$/);
    expect(headers).not.toHaveProperty('bcc');
    expect(text).toContain('    .\n    RCPT TO:<x@example.com>\n');
  });

  it('is not sent without TLS, to an unknown certificate, or with a wrong password', async () => {
    const refused = (pattern: RegExp) => ({ isSent: false, error: expect.stringMatching(pattern) });
    expect(await send(`smtp://${mailLogin}@${at('plain')}`)).toEqual(refused(/STARTTLS.*tls=off/));
    const url = `smtp://${mailLogin}@${at('starttls')}`;
    expect(await sendMail({ url }, messageOf([crash()], context))).toEqual(refused(/self.signed.*--ca-file/));
    expect(await send(`smtp://me:guessed@${at('starttls')}`)).toEqual(refused(/535 wrong password \*\*\*$/));
  });

  it('names a recipient that the server refuses', async () => {
    const outcome = await send(`smtp://${at('plain')},nobody@example.com&tls=off`);
    expect(outcome).toEqual({ isSent: true, error: 'the server refuses nobody@example.com' });
    expect((await server.nextMail()).to).toEqual(['ops@example.com']);
  });
});
