import { readFileSync, readlinkSync } from 'node:fs';
import type { ProcessRow } from '../../native/scanner.ts';

export interface Traffic {
  readonly namespace: string;
  /** Received and sent since the namespace was created. */
  readonly bytes: number;
}

/**
 * The kernel counts traffic per network namespace, not per process. Returns a function that attributes the traffic of
 * each namespace but the host's to its oldest process, by pid.
 */
export function trafficReader(procRoot: string): (rows: readonly ProcessRow[]) => ReadonlyMap<number, Traffic> {
  const namespaceOf = (pid: number | 'self'): string | null => orNull(() => readlinkSync(`${procRoot}/${pid}/ns/net`));
  const host = namespaceOf('self');
  let known = new Map<string, string | null>();
  return (rows) => {
    const before = known;
    known = new Map();
    const oldest = new Map<string, ProcessRow>();
    for (const row of rows) {
      // Programs enter a namespace before exec, which changes the name.
      const key = `${row.pid} ${row.startTime} ${row.name}`;
      const cached = before.get(key);
      const namespace = cached === undefined ? namespaceOf(row.pid) : cached;
      known.set(key, namespace);
      if (namespace === null || namespace === host) continue;
      if (row.startTime < (oldest.get(namespace)?.startTime ?? Number.POSITIVE_INFINITY)) oldest.set(namespace, row);
    }
    return new Map(
      [...oldest].flatMap(([namespace, { pid }]) => {
        const table = orNull(() => readFileSync(`${procRoot}/${pid}/net/dev`, 'latin1'));
        return table === null ? [] : [[pid, { namespace, bytes: bytesIn(table) }] as const];
      }),
    );
  };
}

/** proc_net(5): eight columns for received data, then eight for sent data. Each group begins with the bytes. */
function bytesIn(table: string): number {
  const lines = [...table.matchAll(/^ *([^\s:]+): *(\d+)(?: +\d+){7} +(\d+)/gm)];
  return lines.reduce(
    (sum, [, name, received, sent]) => (name === 'lo' ? sum : sum + Number(received) + Number(sent)),
    0,
  );
}

/** The process may have ended, or belong to another user. */
function orNull(read: () => string): string | null {
  try {
    return read();
  } catch {
    return null;
  }
}
