// Has lego 4.9 or newer set the record of a DNS-01 challenge. Credentials reach it only through its environment.

import { execFile } from 'node:child_process';
import { getServers } from 'node:dns';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { withoutCapabilities } from '../../../apps/setup/without-capabilities.ts';
import { joinAddr, splitAddr } from '../../../base/address.ts';
import { redactCredentials } from '../../../base/credentials.ts';
import { formatDuration } from '../../../base/durations.ts';
import { findProgram } from '../../../base/find-program.ts';
import { secretsIn, type Variables } from '../../ingress/dns/credentials.ts';
import type { Provider } from '../settings.ts';
import type { Account } from './account.ts';
import { type Relay, startRelay } from './relay.ts';

export interface DnsChallenge {
  readonly domain: string;
  readonly token: string;
  readonly account: Account;
  readonly provider: Provider;
  readonly variables: Variables;
  /** Exists while lego runs, and has the key of the account. */
  readonly workDir: string;
  readonly signal: AbortSignal;
  /** Gets a record that lego could not remove. */
  readonly onLeftover: (text: string) => void;
}

/** lego needs an address as the name of the account. It reaches nobody. */
const email = 'agent@stellwerk.invalid';
const validationMs = 300_000;
/** lego waits up to an hour for the name servers of some providers. */
const longestRunMs = 2 * 3_600_000;

/** Runs `validate` while the record exists. */
export async function withRecord(challenge: DnsChallenge, validate: () => Promise<void>): Promise<void> {
  const { provider, variables, workDir, signal } = challenge;
  const program = findProgram('lego');
  if (program === null) throw new Error('lego is not installed on the leader (apt-get install lego)');
  const waitMs = provider.propagationMs ?? 0;
  let validation: Promise<void> | undefined;
  const onRecord = (): Promise<void> => {
    validation = sleep(waitMs, undefined, { signal }).then(validate);
    return validation.catch(() => {});
  };
  const relay = await startRelay({ ...challenge, longestMs: waitMs + validationMs, onRecord });
  try {
    rmSync(workDir, { recursive: true, force: true });
    mkdirSync(workDir, { recursive: true, mode: 0o700 });
    const isVersion4 = !/version v?(?:[5-9]|\d\d+)\./.test(await run(program, ['--version'], {}, challenge));
    const env = { ...variables, LEGO_CA_CERTIFICATES: writeFiles(challenge, relay, isVersion4) };
    const printed = await run(program, argumentsOf(challenge, relay, isVersion4), env, challenge);
    const lines = redactCredentials(printed, secretsIn(variables)).trim().split('\n');
    if (validation === undefined) throw new Error(`lego: ${errorIn(lines)}`);
    const leftover = lines.find((line) => /cleaning up failed/i.test(line));
    if (leftover !== undefined) challenge.onLeftover(leftover);
    await validation;
  } finally {
    relay.close();
    rmSync(workDir, { recursive: true, force: true });
  }
}

/** Returns the file with the certificate of the relay. */
function writeFiles({ workDir, account }: DnsChallenge, relay: Relay, isVersion4: boolean): string {
  const folder = join(workDir, 'accounts', relay.addr.replace(':', '_'), email);
  const key = account.key.export({ type: 'sec1', format: 'pem' });
  const files = {
    [join(workDir, 'relay.pem')]: relay.certificate,
    [join(folder, isVersion4 ? 'keys' : '', `${email}.key`)]: key,
    ...(!isVersion4 && { [join(folder, 'account.json')]: JSON.stringify({ id: email, email, server: relay.url }) }),
  };
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text, { mode: 0o600 });
  }
  return join(workDir, 'relay.pem');
}

function argumentsOf(
  { domain, provider, workDir }: DnsChallenge,
  relay: Relay,
  isVersion4: boolean,
): readonly string[] {
  // Without any, lego may turn to public resolvers.
  const own = getServers().map((server) => (splitAddr(server) === null ? joinAddr(server, 53) : server));
  const resolvers = provider.resolvers.length > 0 ? provider.resolvers : own;
  const unchecked = isVersion4 ? ['--dns.disable-cp'] : ['--dns.propagation.disable-ans'];
  const options = [
    ...[`--server=${relay.url}`, `--path=${workDir}`, `--email=${email}`, '--accept-tos'],
    ...[`--domains=${domain}`, `--dns=${provider.code}`, ...resolvers.map((each) => `--dns.resolvers=${each}`)],
    ...(provider.propagationMs === null ? [] : unchecked),
    // A resolver may remember for long that the record did not exist.
    ...(isVersion4 ? [] : ['--dns.propagation.disable-rns']),
  ];
  return isVersion4 ? [...options, 'run'] : ['run', '--log.format=text', ...options];
}

/** Returns the output. The exit code says nothing, because the relay always lets lego fail. */
function run(program: string, words: readonly string[], variables: Variables, { workDir, signal }: DnsChallenge) {
  const [first, ...rest] = withoutCapabilities(program);
  // An empty PATH keeps the libraries of providers from starting helpers.
  const env = { ...variables, PATH: workDir, HOME: workDir, TMPDIR: workDir, NO_COLOR: '1' };
  const options = { cwd: workDir, env, signal, timeout: longestRunMs, killSignal: 'SIGKILL' } as const;
  return new Promise<string>((resolve) => {
    execFile(first, [...rest, ...words], options, (error, stdout, stderr) => {
      const ended = error?.killed ? `\nit has not ended within ${formatDuration(longestRunMs)}` : '';
      resolve(`${stdout}${stderr}${ended}`);
    }).stdin?.end();
  });
}

function errorIn(lines: readonly string[]): string {
  const last =
    (lines.at(-1) ?? '').replace(/^[\d/]+ [\d:]+|^time=\S+ level=\w+/, '').trim() || 'it has ended without a message';
  const isUnknown = /unrecognized DNS provider/.test(last);
  return isUnknown ? `${last}. Debian's lego lacks some providers; see docs/reference/certificates.md` : last;
}
