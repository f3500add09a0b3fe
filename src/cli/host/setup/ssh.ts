import { chmodSync, chownSync, existsSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ensureFile, ensureFolder, ensureText, type Owner } from '../../../apps/setup/files.ts';
import { joinAddr } from '../../../base/address.ts';
import { findProgram } from '../../../base/find-program.ts';
import { receiveKeyName } from '../../../http/access/token.ts';
import type { Finding } from '../doctor/finding.ts';
import { accountOf, run } from './programs.ts';
import { newKey } from './secrets.ts';
import { loginFailure, sshdAddress } from './ssh-trial.ts';

const dropIn = '/etc/ssh/sshd_config.d/stellwerk.conf';
const keysCommand = '/usr/bin/stellwerk _ssh-keys';
/** Marks the account as ours. The account can act for every person, so it must not be one with other logins. */
const comment = 'stellwerk receive';
const feature = 'sshLogin';

/** Lets the people of `stellwerk users` log in as `user`, to a forced command. Returns whether anything changed. */
export function installSshLogin(user: string, tokenFile: string, agent: Owner): boolean {
  if (accountOf(user) === null) {
    // sshd runs the command through the shell. Without PAM it refuses the default password field "!".
    const login = ['--shell', '/bin/sh', '--password', '*', '--home-dir', '/', '--no-create-home'];
    run('useradd', '--system', '--user-group', '--comment', comment, ...login, user);
  }
  const account = accountOf(user);
  if (account?.comment !== comment) return false;
  const keyFile = join(dirname(tokenFile), receiveKeyName);
  const hasNewKey = ensureFile(keyFile, `${newKey()}\n`, 0o440);
  chownSync(keyFile, agent.uid, account.gid);
  chmodSync(keyFile, 0o440);
  const config = `# Written by "stellwerk setup". The keys are those of "stellwerk users".
Match User ${user}
    AuthenticationMethods publickey
    AuthorizedKeysFile none
    TrustedUserCAKeys none
    AuthorizedKeysCommand ${keysCommand}
    AuthorizedKeysCommandUser stellwerk
    DisableForwarding yes
    PermitTTY no
`;
  if (findProgram('sshd') === null) return hasNewKey;
  if (!ensureText(dropIn, config)) return hasNewKey;
  // A configuration that sshd refuses would lock the administrator out.
  if (!testSshd('-t').ok) rmSync(dropIn);
  else for (const unit of ['ssh.service', 'sshd.service']) if (run('systemctl', 'reload', unit).ok) break;
  return true;
}

function testSshd(...words: readonly string[]): ReturnType<typeof run> {
  // sshd needs this folder, which is missing while the service is stopped.
  ensureFolder('/run/sshd', 0o755);
  return run('sshd', ...words);
}

/** Needs root. `receive` is the forced command. */
export async function sshFinding(user: string, receive: string): Promise<Finding> {
  const missing = (reason: string, fix: string): Finding => ({
    feature,
    available: false,
    detail: `nobody can deploy through ssh to this host: ${reason}`,
    fix,
  });
  if (accountOf(user)?.comment !== comment)
    return missing(
      `the user ${user} was not created by stellwerk setup`,
      'stellwerk setup --ssh-user stellwerk-deploy',
    );
  if (findProgram('sshd') === null)
    return missing('sshd is not installed', 'apt-get install openssh-server && stellwerk setup');
  const { ok, output } = testSshd('-T', '-C', `user=${user},host=localhost,addr=127.0.0.1`);
  if (!ok) return missing(`sshd -T: ${output}`, 'correct this, then run: stellwerk setup');
  if (!existsSync(dropIn)) return missing(`${dropIn} is missing, or sshd has refused it`, 'stellwerk setup');
  if (!output.includes(keysCommand))
    return missing(
      `sshd does not apply ${dropIn}`,
      `add "Include ${dropIn}" at the top of /etc/ssh/sshd_config and reload sshd`,
    );
  for (const key of ['AllowUsers', 'AllowGroups']) {
    const lists = (name: string): boolean => new RegExp(`^${key} ${name}`, 'im').test(output);
    if (lists('') && !lists(`(${user}|\\*)(@|$)`))
      return missing(`${key} of sshd does not list ${user}`, 'add it in /etc/ssh/sshd_config and reload sshd');
  }
  const [address, works] = [sshdAddress(output), `the people of "stellwerk users" log in as ${user}`];
  const place = joinAddr(address.ip, Number(address.port));
  const failure = await loginFailure({ user, ...address, receive });
  if (failure === null) return { feature, available: true, detail: `${works}; a test login has reached the agent` };
  // This host may not be among the allowed clients.
  if (new RegExp(`^AllowUsers (${user}|\\*)@`, 'im').test(output) && failure.text.includes('Permission denied'))
    return { feature, available: true, detail: `${works}; not tested, because AllowUsers names the clients` };
  return {
    feature,
    available: false,
    detail: `a test login as ${user} at ${place} has failed, so deploying through ssh may fail too: ${failure.text}`,
    fix: failure.isAgentSilent ? 'systemctl restart stellwerk-agent' : loginFix(failure.text),
  };
}

function loginFix(failure: string): string {
  const isDebian = existsSync('/etc/debian_version');
  const unit = isDebian ? 'ssh' : 'sshd';
  if (failure.includes('Connection refused')) return `systemctl enable --now ${unit}`;
  if (/^(spawn|ssh-keygen) .*ENOENT/.test(failure))
    return isDebian ? 'apt-get install openssh-client' : 'dnf install openssh-clients';
  if (failure.includes(receiveKeyName)) return 'stellwerk setup';
  const logs = `journalctl --unit ${unit} --lines 20`;
  const audit = existsSync('/sys/fs/selinux/enforce') ? ' and in "ausearch --message avc --start recent"' : '';
  return `check the shell and the expiry of the account, PAM and DenyUsers. Look for the reason in "${logs}"${audit}`;
}
