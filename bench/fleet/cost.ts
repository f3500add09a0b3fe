// What the processes of a platform cost on a booted host.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { groupBy } from '../../src/base/group-by.ts';
import { readIfThere } from '../../src/lithos/instance/state-dirs.ts';
import type { Machine } from './lab.ts';

export interface Cost {
  /** In percent of one core. */
  readonly cpu: number;
  /** The proportional set size. */
  readonly mib: number;
}

export interface HostCost extends Cost {
  /** By the name of the unit, and for containers by that of the program. */
  readonly parts: ReadonlyMap<string, Cost>;
  /** The apps themselves, which answer the health checks. They are not among the parts. */
  readonly apps: Cost;
}

interface Usage {
  readonly part: string;
  /** Includes the children that it has reaped. A tick is a hundredth of a second. */
  readonly ticks: number;
  readonly mib: number;
}

const platformGroup = /\/(?<unit>(?:stellwerk-\w+|lithos-tree|docker|containerd|nomad)\.service)|\/(?:lithos|docker)\b/;
const appProgram = 'busybox';

function usages({ booted }: Machine): ReadonlyMap<string, Usage> {
  const proc = join(booted.root, 'proc');
  const pids = readdirSync(proc).filter((name) => /^\d+$/.test(name));
  return new Map(
    pids.flatMap((pid) => {
      const read = (file: string): string => readIfThere(join(proc, pid, file)) ?? '';
      const group = platformGroup.exec(read('cgroup').match(/^0::.*/m)?.[0] ?? '');
      const [, program, rest] = /\((.*)\) (.*)/s.exec(read('stat')) ?? [];
      if (group === null || program === undefined || rest === undefined) return [];
      const ticks = sum(rest.split(' ').slice(11, 15).map(Number));
      const mib = Number(/^Pss: +(\d+)/m.exec(read('smaps_rollup'))?.[1] ?? 0) / 1024;
      const isNode = ['node', 'MainThread'].includes(program);
      return [[pid, { part: isNode ? (group.groups?.unit ?? program) : program, ticks, mib }]];
    }),
  );
}

function sum(values: readonly number[]): number {
  return values.reduce((all, each) => all + each, 0);
}

export async function costOver(machine: Machine, seconds: number): Promise<HostCost> {
  const before = usages(machine);
  await sleep(seconds * 1000);
  const used = [...usages(machine)].map(([pid, now]) => ({ ...now, ticks: now.ticks - (before.get(pid)?.ticks ?? 0) }));
  const costOf = (all: readonly Usage[]): Cost => ({
    cpu: sum(all.map(({ ticks }) => ticks)) / seconds,
    mib: sum(all.map(({ mib }) => mib)),
  });
  const platform = used.filter(({ part }) => part !== appProgram);
  return {
    ...costOf(platform),
    parts: new Map([...groupBy(platform, ({ part }) => part)].map(([part, all]) => [part, costOf(all)])),
    apps: costOf(used.filter(({ part }) => part === appProgram)),
  };
}

export function costText({ parts, apps }: HostCost): string {
  const all = [...parts, ['the apps', apps] as const];
  return all.map(([part, { cpu, mib }]) => `${part} ${cpu.toFixed(2)} %, ${mib.toFixed(1)} MiB`).join('; ');
}
