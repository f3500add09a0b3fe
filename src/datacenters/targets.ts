import { lookup } from 'node:dns/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { joinAddr } from '../base/address.ts';
import { readTextFile } from '../base/text-file.ts';
import { type JoinTarget, parseJoinFile } from '../cluster/discovery.ts';

interface Resolved {
  readonly addrs: readonly string[];
  readonly problems: readonly string[];
}

type Lookup = (name: string) => Promise<readonly { readonly address: string }[]>;

/**
 * Turns targets into addresses. A name or file that fails keeps its last addresses, so that its link stays up. A name
 * server that hangs delays the other targets by at most `waitMs`.
 */
export function targetResolver(
  lookUp: Lookup = (name) => lookup(name, { all: true }),
  waitMs = 2_000,
): (targets: readonly JoinTarget[]) => Promise<Resolved> {
  const last = new Map<string, readonly string[]>();
  /** A lookup cannot be cancelled and occupies a thread, so each name has at most one. */
  const pending = new Map<string, Promise<void>>();

  async function updateName(key: string, name: string, port: number): Promise<void> {
    const running =
      pending.get(key) ??
      lookUp(name)
        .then(
          (found) =>
            void last.set(
              key,
              found.map(({ address }) => joinAddr(address, port)),
            ),
        )
        .finally(() => pending.delete(key));
    pending.set(key, running);
    const isLate = await Promise.race([running, sleep(waitMs, true, { ref: false })]);
    if (isLate === true && !last.has(key)) throw new Error('the name server has not answered yet');
  }

  return async (targets) => {
    const problems: string[] = [];
    async function find(target: JoinTarget): Promise<readonly string[]> {
      if (target.kind === 'address') return [target.addr];
      const key = target.kind === 'file' ? `@${target.path}` : `${target.name}:${target.port}`;
      try {
        if (target.kind === 'file') last.set(key, await inFile(target.path));
        else await updateName(key, target.name, target.port);
      } catch (error) {
        problems.push(`${key}: ${(error as Error).message}`);
      }
      return last.get(key) ?? [];
    }
    async function inFile(path: string): Promise<readonly string[]> {
      const parsed = parseJoinFile(path, readTextFile(path));
      problems.push(...parsed.problems);
      return (await Promise.all(parsed.hosts.map(find))).flat();
    }
    return { addrs: [...new Set((await Promise.all(targets.map(find))).flat())], problems };
  };
}
