// A cluster whose people log in through a real sshd.
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { entriesOfText, sortOut } from '../../../src/agent/records/stored.ts';
import { ensureText } from '../../../src/apps/setup/files.ts';
import { authorizedKeys } from '../../../src/cli/host/setup/ssh-keys.ts';
import type { ExecOptions } from '../../support/cluster/cluster.ts';
import { DeployCluster } from '../../support/cluster/deploy-cluster.ts';
import { stellwerk } from '../../support/cluster/host.ts';
import type { Running } from '../../support/running.ts';
import { sshdSettings } from '../../support/sshd.ts';
import { until } from '../../support/until.ts';

export class TeamCluster extends DeployCluster {
  at(name: string): string {
    return join(this.home, name);
  }

  /** Returns the file of the public key. */
  keygen(name: string): string {
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', this.at(`key-${name}`)]);
    return this.at(`key-${name}.pub`);
  }

  async startSshd(): Promise<void> {
    const host = this.host(1);
    ensureText(this.at('.ssh/known_hosts'), `${host.ip} ${readFileSync(this.keygen('host'))}`);
    ensureText(
      this.at('sshd'),
      `HostKey ${this.at('key-host')}\nAuthorizedKeysFile ${this.at('authorized')}\n${sshdSettings}`,
    );
    // ssh ignores HOME.
    ensureText(this.at('.ssh/config'), '');
    const options = `-F "$HOME/.ssh/config" -o BatchMode=yes -o UserKnownHostsFile="$HOME/.ssh/known_hosts" \${KEY:+-i "$KEY"}`;
    ensureText(this.at('bin/ssh'), `#!/bin/sh\nexec /usr/bin/ssh ${options} "$@"\n`, 0o755);
    ensureText(this.at('bin/stellwerk'), `#!/bin/sh\nexec ${stellwerk.join(' ')} "$@"\n`, 0o755);
    mkdirSync('/run/sshd', { recursive: true });
    host.spawn('sshd', ['/usr/sbin/sshd', '-D', '-e', '-f', this.at('sshd')]);
    await until(
      () => host.log('sshd').includes('listening'),
      () => host.log('sshd'),
    );
  }

  /** Does the work of the package's AuthorizedKeysCommand. */
  authorize(): void {
    const host = this.host(1);
    const receive = [...stellwerk, 'receive', '--to', host.addr, '--key-file', host.path('config/receive.key')];
    const stored = entriesOfText(readFileSync(host.path('storage/records.json'), 'utf8'));
    const { records } = sortOut([Buffer.from(this.clusterKey, 'hex')], stored);
    writeFileSync(this.at('authorized'), authorizedKeys(records, receive.join(' ')));
  }

  onLaptop(words: readonly string[], options: ExecOptions = {}): Running {
    this.authorize();
    return this.exec(words, { ...options, env: { PATH: `${this.at('bin')}:${process.env.PATH}`, ...options.env } });
  }

  /** Runs a command through ssh with this key. `words` are the name of the command, and `args` follow the options. */
  as(key: string, words: string, args: readonly string[] = [], options?: ExecOptions): Running {
    const to = ['--to', `ssh://root@${this.host(1).ip}`];
    const env = { KEY: this.at(`key-${key}`) };
    return this.onLaptop([...stellwerk, ...words.split(' '), ...to, ...args], { ...options, env });
  }
}
