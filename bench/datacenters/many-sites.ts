import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { playedSite } from '../../test/datacenters/played-site.ts';
import { timeUntil } from '../../test/support/cluster/sites/site.ts';
import { freePorts } from '../../test/support/free-port.ts';
import { type BenchRow, benchRow, median } from '../row.ts';
import { agent, answers } from '../running-agent.ts';
import { bench } from './two-sites.ts';

const seconds = 90;

function usageOf(pid: number | undefined): { readonly ticks: number; readonly mebibytes: number } {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]?.split(' ') ?? [];
  const kibibytes = /VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1];
  return { ticks: Number(fields[11]) + Number(fields[12]), mebibytes: Number(kibibytes) / 1024 };
}

/** Two leaders side by side. One has eleven other sites, each with 40 roles whose load changes in every report. */
export async function manySitesRows(): Promise<readonly BenchRow[]> {
  const folder = mkdtempSync(join(tmpdir(), 'bench-sites-'));
  const [linkedPort = 0, alonePort = 0] = await freePorts(2);
  const agents = [
    agent(join(folder, 'linked'), linkedPort, ['--datacenter', 'fra']),
    agent(join(folder, 'alone'), alonePort),
  ];
  const sites: ReturnType<typeof playedSite>[] = [];
  const timer = setInterval(() => {
    const figures = (index: number) => ({
      instances: index,
      running: index,
      room: 9,
      load: Math.round(Math.random() * 100) / 100,
    });
    for (const site of sites)
      site.say({
        roles: Object.fromEntries(Array.from({ length: 40 }, (_, index) => [`service-${index}`, figures(index)])),
      });
  }, 5_000);
  try {
    for (const port of [linkedPort, alonePort]) await answers(port, '/ready');
    for (let index = 0; index < 11; index++)
      sites.push(playedSite(`site-${index}`, `127.0.0.1:${linkedPort + 4}`, new Uint8Array(32)));
    await timeUntil(() => sites.every((site) => site.isLinked()));
    await sleep(45_000);
    const samples: ReturnType<typeof usageOf>[][] = [];
    for (let second = 0; second <= seconds; second++, await sleep(1_000))
      samples.push(agents.map(({ pid }) => usageOf(pid)));
    const [linked, alone] = agents.map((_, index) => {
      const own = samples.flatMap((sample) => sample[index] ?? []);
      return {
        cpu: ((own.at(-1)?.ticks ?? 0) - (own[0]?.ticks ?? 0)) / seconds,
        memory: median(own.map(({ mebibytes }) => mebibytes)),
      };
    });
    const more = (field: 'cpu' | 'memory'): number => (linked?.[field] ?? 0) - (alone?.[field] ?? 0);
    const figure = 'a leader with 11 other sites, more than one without';
    return [
      benchRow({ bench, figure: `${figure}: CPU`, value: more('cpu'), unit: '% of a core' }, { maxValue: 1 }),
      benchRow({ bench, figure: `${figure}: memory`, value: more('memory'), unit: 'MiB' }, { maxValue: 10 }),
    ];
  } finally {
    clearInterval(timer);
    for (const site of sites) site.stop();
    await Promise.all(agents.map((child) => child.kill('SIGKILL') && once(child, 'exit')));
    rmSync(folder, { recursive: true, force: true });
  }
}
