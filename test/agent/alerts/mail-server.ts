import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { skipped } from '../../support/skipped.ts';

const python = '/usr/bin/python3';

export const noMailServer = skipped(
  spawnSync(python, ['-c', 'import aiosmtpd']).status === 0,
  'notifications by SMTP',
  'aiosmtpd is missing (apt-get install python3-aiosmtpd)',
);

export const mailLogin = 'me%40example.com:p%40ss%2Fword';

export interface Mail {
  readonly to: readonly string[];
  readonly isEncrypted: boolean;
  readonly isAuthenticated: boolean;
  /** Decoded, by lower-case name. */
  readonly headers: Readonly<Record<string, string>>;
  readonly text: string;
}

export interface MailServer {
  readonly ports: Readonly<Record<'starttls' | 'implicit' | 'plain', number>>;
  readonly certificateFile: string;
  nextMail(): Promise<Mail>;
  stop(): Promise<void>;
}

export async function startMailServer(): Promise<MailServer> {
  const folder = mkdtempSync(join(tmpdir(), 'mail-'));
  const [certificateFile, keyFile] = [join(folder, 'certificate'), join(folder, 'key')];
  const request =
    'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=mail.test -addext subjectAltName=IP:127.0.0.1';
  execFileSync('openssl', [...request.split(' '), '-keyout', keyFile, '-out', certificateFile], { stdio: 'ignore' });
  const child = spawn(python, [join(import.meta.dirname, 'mail-server.py'), certificateFile, keyFile], {
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  const ended = once(child, 'exit');
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const next = async () => JSON.parse((await lines.next()).value ?? '');
  return {
    ports: await next(),
    certificateFile,
    nextMail: next,
    async stop() {
      child.kill();
      await ended;
      rmSync(folder, { recursive: true });
    },
  };
}
