// A program of the administrator for any other provider. Its path is fixed, so that a token cannot choose what the agent runs.
import { execFile } from 'node:child_process';
import { statSync } from 'node:fs';
import { isIP } from 'node:net';
import { hostname } from 'node:os';
import { dirname } from 'node:path';
import { withoutCapabilities } from '../../../apps/setup/without-capabilities.ts';
import { plainIp } from '../../../cluster/wire/ips.ts';
import { proxyVariablesOf } from '../../../http/proxy/choose.ts';
import { usualTtl } from '../api.ts';
import type { Variables } from './credentials.ts';
import type { DnsRecord } from './plan.ts';
import { recordType, requestMs, type Texts, type Zones } from './provider.ts';

const path = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
/** An interpreter would run code from these. */
const refusedName = /^(?:BASH_|NODE_OPTIONS$|PERL5)/;

function checkOwner(program: string): void {
  for (const each of [program, dirname(program)]) {
    const stats = statSync(each, { throwIfNoEntry: false });
    if (stats === undefined)
      throw new Error(`${program} is missing on ${hostname()}. Each host that can become the leader needs it`);
    if (stats.uid !== 0 || (stats.mode & 0o022) !== 0)
      throw new Error(`${each} on ${hostname()} must belong to root, and nobody else may write to it`);
  }
}

export function hookZones(program: string, variables: Variables): Zones & Texts {
  const refused = Object.keys(variables).find((name) => refusedName.test(name));
  if (refused !== undefined) throw new Error(`${refused} is not allowed: it would run code on the host`);
  const proxies = Object.entries(proxyVariablesOf(process.env)).map(([name, value]) => [name.toLowerCase(), value]);
  const env = { ...variables, ...Object.fromEntries(proxies), PATH: path };

  async function run(...words: readonly string[]): Promise<string> {
    checkOwner(program);
    // timeout(1) also ends the children of the hook.
    const [first, ...rest] = [...withoutCapabilities('timeout'), '--signal=KILL', `${requestMs / 1000}`, program];
    return new Promise((resolve, reject) => {
      const options = { env, cwd: '/', timeout: 2 * requestMs, killSignal: 'SIGKILL' } as const;
      execFile(first, [...rest, ...words], options, (error, stdout, stderr) => {
        if (error === null) return resolve(stdout);
        const outcome =
          error.signal === 'SIGKILL'
            ? `has not ended within ${requestMs / 1000} s`
            : `has failed (${error.code ?? error.signal})`;
        reject(
          new Error(
            [`${program} ${words.join(' ')} ${outcome}`, stderr.trim().split('\n').at(-1)].filter(Boolean).join(': '),
          ),
        );
      }).stdin?.end();
    });
  }

  function recordOf(line: string): DnsRecord {
    const [, address = '', ttl] = /^\s*([\da-f.:]+)\s+(\d{1,9})\s*$/i.exec(line) ?? [];
    if (isIP(address) === 0)
      throw new Error(`${program} list has printed ${JSON.stringify(line)}; expected ADDRESS TTL`);
    return { address: plainIp(address), ttl: Number(ttl) };
  }

  return {
    addText: async (name, value) => void (await run('set', name, 'TXT', value, `${usualTtl}`)),
    removeText: async (name, value) => void (await run('remove', name, 'TXT', value)),
    read: async (name) =>
      (await run('list', name))
        .split('\n')
        .filter((line) => line.trim() !== '')
        .map(recordOf),
    async write(name, { added, retimed, removed }) {
      for (const { address, ttl } of [...added, ...retimed])
        await run('set', name, recordType(address), address, `${ttl}`);
      for (const { address } of removed) await run('remove', name, recordType(address), address);
    },
  };
}
