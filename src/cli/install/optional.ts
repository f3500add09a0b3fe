// Lists the features that upgraded hosts have not enabled. Their `doctor` decides, so both commands give the same advice.

import { groupBy } from '../../base/group-by.ts';
import { parse } from '../../base/schema.ts';
import type { Finding } from '../host/doctor/finding.ts';
import { installCommand } from './dependencies.ts';
import type { Host } from './login.ts';
import { findingsSchema } from './messages.ts';

export async function optionalLines(hosts: readonly Host[]): Promise<readonly string[]> {
  const ask = async (host: Host): Promise<readonly [string, readonly Finding[]]> => [
    host.hostname,
    // The upgrade is complete without the answer.
    await host.shell
      .must('exec 2> /dev/null; stellwerk doctor --optional --json')
      .then((text) => [...parse(findingsSchema, JSON.parse(text)), ...dnsFindings(host)])
      .catch(() => []),
  ];
  return notEnabledLines(new Map(await Promise.all(hosts.map(ask))));
}

/** An upgrade installs no further packages, and a host without dnsmasq reports no problem. */
function dnsFindings(host: Host): readonly Finding[] {
  const fix = installCommand(host, 'dnsmasq');
  const detail = 'dnsmasq is not installed, so programs that ask only DNS, such as nginx, do not find other processes';
  return fix === null ? [] : [{ feature: 'dns', available: false, detail, fix }];
}

/** `findings` is by host. */
export function notEnabledLines(findings: ReadonlyMap<string, readonly Finding[]>): readonly string[] {
  const all = [...findings].flatMap(([host, own]) => own.map((finding) => ({ ...finding, host })));
  const lines = [...groupBy(all, ({ detail, fix }) => `${detail} ${fix}`).values()].flatMap((same) => {
    const { feature, detail, fix } = same[0] as Finding;
    const hosts = same.map(({ host }) => host).join(', ');
    return [`  ${feature} on ${hosts}: ${detail}`, ...(fix === undefined ? [] : [`    fix: ${fix}`])];
  });
  return lines.length === 0
    ? []
    : ['Not enabled yet. Run these commands as root, on one host after the other:', ...lines];
}
