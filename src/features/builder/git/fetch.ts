// Fetches the present tip of a branch from a forge.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { knownHostName, parseForgeUrl } from './forge-url.ts';
import { newRefName } from './kept-refs.ts';
import type { Forge } from './messages.ts';
import { commitOf } from './receive-pack.ts';
import { shallowCommits } from './repository.ts';
import { type GitOptions, runGit } from './run-git.ts';

const silenceS = 60;

/** Returns the commit. Null: the forge answers, and has no such branch. `secrets` is a folder for the key. */
export async function fetchBranch(
  repository: string,
  secrets: string,
  forge: Forge,
  branch: string,
): Promise<string | null> {
  const [ref, kept, options] = [`refs/heads/${branch}`, newRefName(Date.now()), accessTo(forge, secrets)];
  const depth = shallowCommits(repository).length > 0 ? ['--unshallow'] : [];
  const words = [
    'fetch',
    '--quiet',
    '--no-tags',
    '--no-recurse-submodules',
    ...depth,
    '--',
    forge.url,
    `${ref}:${kept}`,
  ];
  const fetched = await runGit(repository, words, options);
  if (fetched.isFine) return commitOf(repository, kept);
  const { isFine, output } = await runGit(repository, ['ls-remote', '--heads', '--', forge.url], options);
  if (isFine && !output.includes(`\t${ref}\n`)) return null;
  const advice =
    forge.privateKey === null
      ? 'A private repository needs its URL for ssh'
      : 'The repository needs the deploy key of "stellwerk ci status". After a change of the forge\'s host key, run "stellwerk ci webhook" again';
  throw new Error(`${forge.url} cannot be fetched.${isFine ? '' : ` ${advice}.`}\n${fetched.errors}`);
}

/** The name of the forge may resolve differently here, and the task reaches only the address that the agent has found. */
function accessTo({ url, address, privateKey, hostKeys }: Forge, secrets: string): GitOptions {
  const server = parseForgeUrl(url);
  if (server === null) return {};
  if (server.scheme === 'https') {
    const resolve = address === null ? [] : [`${server.host}:${server.port}:${address}`];
    const proxies = Object.entries(process.env).filter(([name]) => /^(?:https|no)_proxy$/i.test(name));
    const limits = ['http.lowSpeedLimit=1', `http.lowSpeedTime=${silenceS}`];
    return {
      settings: [...limits, ...resolve.map((each) => `http.curloptResolve=${each}`)],
      env: { ...Object.fromEntries(proxies), GIT_ALLOW_PROTOCOL: 'https' },
    };
  }
  const write = (name: string, lines: readonly string[]): string => {
    writeFileSync(join(secrets, name), `${lines.join('\n')}\n`, { mode: 0o600 });
    return join(secrets, name);
  };
  const config = write('ssh-config', [
    ...[`IdentityFile "${write('deploy-key', [privateKey ?? ''])}"`, 'IdentitiesOnly yes', 'BatchMode yes'],
    ...[`UserKnownHostsFile "${write('known-hosts', hostKeys)}"`, 'GlobalKnownHostsFile /dev/null'],
    ...['StrictHostKeyChecking yes', 'CheckHostIP no', 'UpdateHostKeys no', `HostKeyAlias ${knownHostName(server)}`],
    ...['ConnectTimeout 20', `ServerAliveInterval ${silenceS / 3}`, `HostName ${address ?? server.host}`],
  ]);
  return { env: { GIT_ALLOW_PROTOCOL: 'ssh', GIT_SSH_COMMAND: 'ssh -F "$SSH_CONFIG"', SSH_CONFIG: config } };
}
