import { execFile } from 'node:child_process';
import { type Firewall, firewallsIn } from './firewalls.ts';

/** Null if the program is missing or fails. */
function outputOf(program: string, ...words: readonly string[]): Promise<string | null> {
  // PATH lacks the folders of daemons after `su`.
  const env = { PATH: `${process.env.PATH ?? '/usr/bin:/bin'}:/usr/sbin:/sbin`, LC_ALL: 'C' };
  return new Promise((resolve) => {
    execFile(program, words, { env, timeout: 5_000, maxBuffer: 64 << 20 }, (error, output) =>
      resolve(error === null ? output : null),
    );
  });
}

/** Starts up to three programs, so it is not for every test. Needs root. */
export async function findFirewalls(): Promise<readonly Firewall[]> {
  const [nft, iptables] = await Promise.all([
    outputOf('nft', '--json', '--terse', 'list', 'ruleset'),
    outputOf('iptables', '-w', '-S'),
  ]);
  const hasFirewalld = nft === null && (await outputOf('systemctl', 'is-active', 'firewalld')) !== null;
  return firewallsIn({ nft: nft ?? '', iptables: iptables ?? '', hasFirewalld });
}
