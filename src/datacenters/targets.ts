import { lookup } from 'node:dns/promises';
import { joinAddr } from '../base/address.ts';
import { readTextFile } from '../base/text-file.ts';
import { type JoinTarget, parseJoinFile } from '../cluster/discovery.ts';

/** Turns targets into addresses. A name or file that fails keeps its last addresses, so that its link stays up. */
export function targetResolver(): (
  targets: readonly JoinTarget[],
) => Promise<{ readonly addrs: readonly string[]; readonly problems: readonly string[] }> {
  const last = new Map<string, readonly string[]>();
  return async (targets) => {
    const problems: string[] = [];
    async function find(target: JoinTarget): Promise<readonly string[]> {
      if (target.kind === 'address') return [target.addr];
      const name = target.kind === 'file' ? `@${target.path}` : `${target.name}:${target.port}`;
      try {
        last.set(name, target.kind === 'file' ? await inFile(target.path) : await ofName(target.name, target.port));
      } catch (error) {
        problems.push(`${name}: ${(error as Error).message}`);
      }
      return last.get(name) ?? [];
    }
    async function inFile(path: string): Promise<readonly string[]> {
      const parsed = parseJoinFile(path, readTextFile(path));
      problems.push(...parsed.problems);
      return (await Promise.all(parsed.hosts.map(find))).flat();
    }
    return { addrs: [...new Set((await Promise.all(targets.map(find))).flat())], problems };
  };
}

async function ofName(name: string, port: number): Promise<readonly string[]> {
  return (await lookup(name, { all: true })).map(({ address }) => joinAddr(address, port));
}
