// Logs in as the user `deploy` with a temporary key. Only a real login passes PAM, SELinux and all rules of sshd.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { basename, join } from 'node:path';
import { Duplex } from 'node:stream';
import { text } from 'node:stream/consumers';
import { errorText } from '../../../base/error-text.ts';
import { exits } from '../../../client/exits.ts';
import { sshOptions } from '../../../client/ssh.ts';
import { openTunnel } from '../../../client/ssh-tunnel.ts';
import { must } from './programs.ts';
import { authorizedKey } from './ssh-keys.ts';

/** bin/stellwerk passes the file `keys` of each such folder to sshd. Only root can create one. */
const folderPrefix = '/run/stellwerk-login-trial.';
const limitMs = 60_000;

export interface LoginTrial {
  readonly user: string;
  readonly ip: string;
  readonly port: string;
  /** The forced command, without the name of a person. */
  readonly receive: string;
}

export interface LoginFailure {
  /** Mostly the words of ssh and sshd. */
  readonly text: string;
  /** The login itself has worked. */
  readonly isAgentSilent: boolean;
}

/** The first address in the output of `sshd -T`, as a program on this host reaches it. */
export function sshdAddress(settings: string): Pick<LoginTrial, 'ip' | 'port'> {
  const [, ip = '0.0.0.0', port = '22'] = /^listenaddress \[?([^\s\]]+)\]?:(\d+)/m.exec(settings) ?? [];
  // A host without IPv6 lists `::` too, and first.
  const isAll = /^listenaddress 0\.0\.0\.0:/m.test(settings) && ip === '::';
  return { ip: isAll || ip === '0.0.0.0' ? '127.0.0.1' : ip === '::' ? '::1' : ip, port };
}

/** Why the login does not reach the agent; null: it does. The key belongs to no person, so it has no rights. */
export async function loginFailure(trial: LoginTrial): Promise<LoginFailure | null> {
  const folder = mkdtempSync(folderPrefix);
  try {
    const key = join(folder, 'key');
    must('ssh-keygen', '-q', '-t', 'ecdsa', '-N', '', '-C', '', '-f', key);
    const login = { name: basename(folder), key: readFileSync(`${key}.pub`, 'utf8').trim() };
    writeFileSync(join(folder, 'keys'), authorizedKey(login, trial.receive));
    chmodSync(join(folder, 'keys'), 0o644);
    chmodSync(folder, 0o755);
    return await logIn(trial, key);
  } catch (error) {
    return { text: errorText(error), isAgentSilent: false };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

async function logIn({ user, ip, port }: LoginTrial, key: string): Promise<LoginFailure | null> {
  const settings = [
    ...['BatchMode=yes', 'IdentitiesOnly=yes', 'IdentityAgent=none', 'LogLevel=ERROR'],
    // The server is this host.
    ...['StrictHostKeyChecking=no', 'UserKnownHostsFile=/dev/null', 'GlobalKnownHostsFile=/dev/null'],
  ].flatMap((setting) => ['-o', setting]);
  const words = ['-F', '/dev/null', ...sshOptions, ...settings, '-i', key, '-l', user, '-p', port, ip];
  const ssh = spawn('ssh', [...words, 'stellwerk receive --api'], { timeout: limitMs });
  await once(ssh, 'spawn');
  const said = text(ssh.stderr);
  const ended = new Promise<number | null>((resolve) => ssh.once('exit', resolve));
  const isAnswered = await Promise.race([
    askAgent(Duplex.from({ readable: ssh.stdout, writable: ssh.stdin })).then(
      () => true,
      () => false,
    ),
    said.then(() => false),
  ]);
  // This ends the forced command, and with it ssh.
  ssh.stdin.destroy();
  ssh.stdout.destroy();
  if (isAnswered) {
    ssh.kill();
    return null;
  }
  const reason = (await said).trim().replaceAll(/\s*\n/g, '; ');
  const isAgentSilent = (await ended) === exits.unreachable;
  const guess = ssh.killed ? `no answer within ${limitMs / 1000} s` : 'the login does not run "stellwerk receive"';
  return { text: reason || guess, isAgentSilent };
}

/** Any answer counts, also a refusal. */
async function askAgent(stream: Duplex): Promise<void> {
  const tunnel = await openTunnel(stream);
  const request = get('http://localhost/status', { createConnection: () => tunnel.open('agent') }).on('error', ignore);
  const [response] = await once(request, 'response');
  response.on('error', ignore);
}

function ignore(): void {}
