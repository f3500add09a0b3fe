// Notes when the programs of the apps begin and end. The trees name them, and /proc says whether they still run.
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { treeClient } from '../../../src/lithos/tree/client.ts';
import { apps, type Life, sleepingApp } from './history.ts';
import type { SoakHost } from './host.ts';
import type { Operator } from './operator.ts';

const pauseMs = 1_000;

interface Watched {
  readonly life: Life;
  /** Its folder in /proc. Null for the sleeping app, which lives as long as the tree lists it. */
  readonly process: string | null;
}

function commandOf(process: string): string {
  try {
    return readFileSync(`${process}/cmdline`, 'utf8');
  } catch {
    return '';
  }
}

/** Returns a function that stops it. */
export function watchLives(operator: Operator): () => Promise<unknown> {
  let isStopped = false;

  async function look(host: SoakHost, watched: Map<string, Watched>): Promise<void> {
    const root = host.machine?.root;
    const status =
      root &&
      (await treeClient(`${root}/run/lithos/tree.sock`, 2_000)
        .status()
        .catch(() => null));
    const listed = new Set<string>();
    for (const { name, pid, phase } of (status || undefined)?.containers ?? []) {
      const [, sandbox, process] = /^app@(\w+)\/(web|db|pg)-r\d/.exec(name) ?? [];
      const app = apps.find((each) => each === sandbox);
      if (app === undefined || (app !== sleepingApp && (pid === null || phase !== 'running'))) continue;
      const folder = app === sleepingApp ? null : `${root}/proc/${pid}`;
      const key = `${root} ${name} ${folder}`;
      listed.add(key);
      const command = folder === null ? 'asleep' : commandOf(folder);
      if (watched.has(key) || command === '') continue;
      const role = process === 'web' ? 'web' : command.includes('httpd') ? 'spare' : 'db';
      const life: Life = { app, role, host: host.label, container: name, fromMs: operator.nowMs(), toMs: Infinity };
      watched.set(key, { life, process: folder });
      operator.history.lives.push(life);
      operator.note({ started: name, host: host.label });
    }
    for (const [key, { life, process }] of watched) {
      const isListed = listed.has(key) || (!status && key.startsWith(`${root} `));
      if (process === null ? isListed : commandOf(process) !== '') continue;
      life.toMs = operator.nowMs();
      watched.delete(key);
      operator.note({ ended: life.container, host: host.label });
    }
  }

  const loops = operator.hosts.map(async (host) => {
    for (const watched = new Map<string, Watched>(); !isStopped; await sleep(pauseMs)) await look(host, watched);
  });
  return () => {
    isStopped = true;
    return Promise.all(loops);
  };
}
