import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Monitor, startNetdata, startNodeExporter } from './monitors.ts';
import type { Peers } from './peers.ts';

/** Processor time of one scan in µs, divided by the number of metrics. */
export interface PeerCost {
  readonly metrics: number;
  readonly cpuUsPerMetric: number;
}

const exporterPort = 29_200;
const netdataPort = 29_998;
const scrapes = 60;
const netdataSeconds = 30;
const netdataWarmUpMs = 15_000;

/** Measures Debian's node_exporter and netdata on this host. */
export async function measurePeers(folder: string, peers: Peers<PeerCost>): Promise<void> {
  await peers.measure('node_exporter', async () => costOf(await startNodeExporter(exporterPort), scrapesOf));
  await peers.measure('netdata', async () => costOf(await startNetdata(netdataPort, folder), secondsOf));
}

async function costOf(monitor: Monitor, cpuUs: (monitor: Monitor) => Promise<number>): Promise<PeerCost> {
  try {
    const used = await cpuUs(monitor);
    const metrics = await monitor.metrics();
    return { metrics, cpuUsPerMetric: used / metrics };
  } finally {
    await monitor.stop();
  }
}

/** node_exporter collects when it is scraped. */
async function scrapesOf(exporter: Monitor): Promise<number> {
  for (let scrape = 0; scrape < 5; scrape++) await exporter.scrape();
  const before = exporter.cpuUs();
  for (let scrape = 0; scrape < scrapes; scrape++) await exporter.scrape();
  return (exporter.cpuUs() - before) / scrapes;
}

/** netdata collects once a second. */
async function secondsOf(netdata: Monitor): Promise<number> {
  await sleep(netdataWarmUpMs);
  const before = netdata.cpuUs();
  await sleep(netdataSeconds * 1000);
  return (netdata.cpuUs() - before) / netdataSeconds;
}

/**
 * Processor time in ms to read the same files with plain Node.js, split them into lines and words, and parse the
 * numbers.
 */
export function plainNode(files: readonly string[]): number {
  const before = process.cpuUsage();
  let numbers = 0;
  for (const file of files) {
    let content: string;
    try {
      content = readFileSync(file, 'latin1');
    } catch {
      continue; // gone meanwhile
    }
    for (const line of content.split('\n')) {
      for (const word of line.split(' ')) if (word !== '' && !Number.isNaN(Number(word))) numbers += 1;
    }
  }
  if (numbers === 0) throw new Error('plain Node.js found no number');
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000;
}
