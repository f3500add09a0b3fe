// One host with 512 MiB and one core. The limits of its cgroup count all memory, also the page cache and the kernel's.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type BenchRow, benchRow } from '../row.ts';
import { FleetCluster } from './cluster.ts';
import { costOver } from './cost.ts';
import type { Lab, Machine } from './lab.ts';

const hostMib = 512;
const apps = 5;

/** The machine's cgroup, as the machine itself sees it. */
function groupOf({ booted }: Machine, controller: string): string {
  const root = join(booted.root, 'sys/fs/cgroup');
  return existsSync(join(root, controller)) ? join(root, controller) : root;
}

function limit(host: Machine): void {
  const memory = groupOf(host, 'memory');
  writeFileSync(join(memory, memory.endsWith('memory') ? 'memory.limit_in_bytes' : 'memory.max'), `${hostMib}M`);
  const swap = join(memory, memory.endsWith('memory') ? 'memory.swappiness' : 'memory.swap.max');
  if (existsSync(swap)) writeFileSync(swap, '0');
  writeFileSync(join(groupOf(host, 'cpuset'), 'cpuset.cpus'), '0');
}

function hostOomKills(): number {
  return Number(/^oom_kill (\d+)$/m.exec(readFileSync('/proc/vmstat', 'latin1'))?.[1]);
}

export async function measureSmallHost(lab: Lab, deb: string, seconds: number): Promise<readonly BenchRow[]> {
  const host = await lab.add('small');
  limit(host);
  // The agent offers the memory that this file states. A mount for the whole host would keep containers from mounting /proc.
  await host.booted.must(`sed -E 's/^(MemTotal|MemFree|MemAvailable):.*/\\1: ${hostMib * 1024} kB/' /proc/meminfo > /run/meminfo
    unit=/etc/systemd/system/stellwerk-agent.service.d; mkdir -p $unit
    printf '[Service]\\nBindReadOnlyPaths=/run/meminfo:/proc/meminfo\\n' > $unit/small.conf`);
  const killsBefore = hostOomKills();
  const cluster = await FleetCluster.form(lab, [host], deb);
  await cluster.growTo(apps);
  await cluster.prepare('app1', 'changed')();
  await sleep(seconds * 500);
  const { mib } = await costOver(host, seconds / 2);
  await cluster.untilServing();
  const row = (figure: string, value: number, unit: string) => ({
    bench: 'fleet',
    figure: `a host with ${hostMib} MiB, one core and ${apps} apps: ${figure}`,
    value,
    unit,
  });
  return [
    benchRow(row('OOM kills in setup, deployments and at rest', hostOomKills() - killsBefore, 'kills'), {
      maxValue: 0,
    }),
    benchRow(row('memory of our processes', mib, 'MiB')),
  ];
}
