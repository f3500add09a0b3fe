// The host as a runner must name it, which has neither the user's ssh config nor known_hosts.
import { spawnSync } from 'node:child_process';
import { homedir } from 'node:os';
import { joinAddr } from '../../../../base/address.ts';
import { settingValues, sshSettings } from '../../../../client/ssh.ts';

export interface PinnedHost {
  readonly target: string;
  readonly host: string;
  /** Lines for known_hosts. */
  readonly keys: readonly string[];
  /** The user's ssh reaches it through another program or host. */
  readonly isProxied: boolean;
}

function output(program: string, ...words: readonly string[]): string {
  return spawnSync(program, words, { encoding: 'utf8' }).stdout ?? '';
}

/** It takes the keys that the user has accepted, because a scan would trust the network. `user` replaces that of the target. */
export function pinnedHost(target: string, user: string | null): PinnedHost {
  const settings = sshSettings(target);
  const setting = (key: string): string | undefined => settingValues(settings, key)[0];
  const [host = '', port = '22'] = [setting('hostname'), setting('port')];
  const name = port === '22' ? host : `[${host}]:${port}`;
  const files = ['userknownhostsfile', 'globalknownhostsfile'].flatMap((key) => setting(key)?.split(' ') ?? []);
  const keys = files
    .map((file) => output('ssh-keygen', '-F', setting('hostkeyalias') ?? name, '-f', file.replace(/^~/, homedir())))
    .flatMap((lines) => [...lines.matchAll(/^(@[\w-]+ )?[^#\s]\S* (\S+ [A-Za-z\d+/=]+)/gm)])
    .map(([, marker = '', key]) => `${marker}${name} ${key}`);
  if (keys.length === 0) throw new Error(`${files[0]} has no key of ${name}. Log in once with ssh, and accept its key`);
  const address = joinAddr(host, Number(port)).replace(/:22$/, '');
  return {
    target: `ssh://${user ?? setting('user')}@${address}`,
    host,
    keys: [...new Set(keys)],
    isProxied: (setting('proxyjump') ?? setting('proxycommand')) !== undefined,
  };
}
