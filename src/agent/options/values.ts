import { isIP } from 'node:net';
import { InvalidArgumentError, Option } from 'commander';
import { maxLabels, parseLabel } from '../../cantal/remote/select.ts';
import { type JoinTarget, parseJoin } from '../../cluster/discovery.ts';
import { networks } from '../../cluster/network-timing.ts';
import { plainIp } from '../../cluster/wire/ips.ts';
import { parseHumanDuration } from '../../config/duration.ts';
import { parseInteger } from '../../config/number-text.ts';
import { siteNamePattern, siteNameRule } from '../../datacenters/report.ts';
import { peerTlsModes } from '../../http/peers/peer-tls-mode.ts';
import { defaultLogKeep, type LogKeep } from '../../verwalter/log/retention.ts';
import { parseRecordKeep, type RecordKeep } from '../../verwalter/recording/record-keep.ts';

/** Parsers for the options that both agents share. Each throws commander's error, which names the option. */

export function number(name: string, min: number, max: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (/^\d+$/.test(text) && value >= min && value <= max) return value;
    throw new InvalidArgumentError(`${name} is a whole number from ${min} to ${max}.`);
  };
}

/** The minimum is the default range of a query. The maximum is the scanner's limit of one week. */
export function keepHistory(text: string): number {
  const duration = parseHumanDuration(text);
  if ('problem' in duration) throw new InvalidArgumentError(duration.problem);
  const { ms } = duration;
  if (ms >= 60_000 && ms <= 7 * 24 * 3_600_000) return ms;
  throw new InvalidArgumentError('keep-history is from "1 minute" to "7 days".');
}

export function archiveSizeOption(): Option {
  return new Option('--archive-size <size>', 'disk space for 30 days of coarse history; 0 keeps none')
    .argParser((text) => {
      const bytes = bytesOf(text);
      if (bytes !== null && (bytes === 0 || bytes >= 2 ** 20)) return bytes;
      throw new InvalidArgumentError('archive-size is 0, or a size of at least 1MiB, such as 500MiB.');
    })
    .default(200 * 2 ** 20, '200MiB');
}

function bytesOf(text: string): number | null {
  const bytes = parseInteger(text.replaceAll(' ', '').replace(/(?<=[kKMGT]i?)B$/, ''));
  return bytes === null ? null : Number(bytes);
}

export function roundInterval(text: string): number {
  const duration = parseHumanDuration(text);
  if ('problem' in duration) throw new InvalidArgumentError(duration.problem);
  if (duration.ms >= 1000 && duration.ms <= 3_600_000) return duration.ms;
  throw new InvalidArgumentError('round-interval is from "1 s" to "1 hour".');
}

/** Parses `30 days`, `1 GiB`, or both separated by a comma. An omitted limit keeps its default. */
export function logKeep(text: string): LogKeep {
  let keep = defaultLogKeep;
  for (const part of text.split(',').map((each) => each.trim())) {
    const bytes = bytesOf(part);
    const duration = parseHumanDuration(part);
    if (bytes !== null && /[kKMGT]/.test(part)) keep = { ...keep, bytes };
    else if (!('problem' in duration)) keep = { ...keep, ms: duration.ms };
    else
      throw new InvalidArgumentError(`${JSON.stringify(part)}: expected a duration as "30 days" or a size as "1 GiB".`);
  }
  // Lower limits would delete the output of a recent render.
  if (keep.ms >= 3_600_000 && keep.bytes >= 2 ** 20) return keep;
  throw new InvalidArgumentError('log-keep is at least "1 hour, 1 MiB".');
}

export function recordKeep(text: string): RecordKeep {
  const keep = parseRecordKeep(text);
  if ('problem' in keep) throw new InvalidArgumentError(keep.problem);
  return keep;
}

export function advertisedIp(text: string): string {
  const ip = isIP(text) === 0 || text.includes('%') ? null : plainIp(text);
  if (ip !== null && ip !== '0.0.0.0' && ip !== '::') return ip;
  throw new InvalidArgumentError('Expected one IP address, without a port.');
}

export function machineId(text: string): string {
  const id = text.toLowerCase();
  if (/^[0-9a-f]{32}$/.test(id)) return id;
  throw new InvalidArgumentError('A machine id is 32 hex digits.');
}

export function datacenterName(text: string): string {
  if (siteNamePattern.test(text)) return text;
  throw new InvalidArgumentError(siteNameRule);
}

export type ProcessMetrics = boolean | 'by-name';

export function processMetricsOption(): Option {
  return new Option('--process-metrics <how>', 'keep time series per process, or summed up per process name and cgroup')
    .choices(['by-pid', 'by-name'])
    .argParser((how: string): ProcessMetrics => {
      if (how === 'by-pid') return true;
      if (how === 'by-name') return how;
      throw new InvalidArgumentError('Allowed choices are by-pid, by-name.');
    })
    .default(true, 'by-pid');
}

export function peerTlsOption(): Option {
  return new Option(
    '--peer-tls <mode>',
    'encryption of requests between agents, at the port plus 2: auto uses it with every agent that offers it, required refuses everything else, off closes the port',
  )
    .choices(peerTlsModes)
    .default('auto');
}

export function networkOption(): Option {
  return new Option(
    '--network <kind>',
    'timing of gossip and elections for this kind of network; the same on every host',
  )
    .choices(networks)
    .default('lan');
}

export type HostLabels = readonly (readonly [name: string, value: string])[];

export function collectLabels(text: string, all: HostLabels): HostLabels {
  const label = parseLabel(text);
  if (typeof label === 'string') throw new InvalidArgumentError(label);
  const others = all.filter(([name]) => name !== label[0]);
  if (others.length >= maxLabels) throw new InvalidArgumentError(`A host has at most ${maxLabels} labels.`);
  return [...others, label];
}

export function collectTargets(value: string, all: readonly JoinTarget[]): readonly JoinTarget[] {
  const target = parseJoin(value);
  if (target !== null) return [...all, target];
  throw new InvalidArgumentError('A host is IP:PORT, NAME:PORT, or @FILE with one of these on each line.');
}

/** With less, peers would consider the connection stalled. */
export function uploadRate(text: string): number {
  const rate = Number(parseInteger(text));
  if (rate < 100_000) throw new InvalidArgumentError('expected bytes per second, at least 100k, such as 10M');
  return rate;
}
