// Lists the features that upgraded hosts have not enabled. Their `doctor` decides, so both commands give the same advice.
import { groupBy } from '../../base/group-by.ts';
import type { Finding } from '../host/doctor/finding.ts';
import type { Host } from './login.ts';

export async function optionalLines(hosts: readonly Host[]): Promise<readonly string[]> {
  const ask = async ({ hostname, shell }: Host): Promise<readonly [string, readonly Finding[]]> => [
    hostname,
    // Version 0.3.0 lacks the option, and the upgrade is complete without the answer.
    await shell
      .must('exec 2> /dev/null; stellwerk doctor --optional --json')
      .then(JSON.parse)
      .catch(() => []),
  ];
  return notEnabledLines(new Map(await Promise.all(hosts.map(ask))));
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
