import { formatBytes } from '../../../base/quantities.ts';
import { shortened } from '../../../base/shortened.ts';
import type { TopAnswer, TopProcess } from '../../../cantal/top/routes.ts';
import { plain } from '../../../terminal/plain.ts';
import { aligned } from '../../../terminal/table.ts';

const unknown = '-';

interface Column {
  readonly title: string;
  readonly isLeft?: true;
  readonly text: (process: TopProcess) => string;
}

const columns: readonly Column[] = [
  { title: 'MEMORY', text: ({ rss }) => formatBytes(rss) },
  { title: 'CPU', text: ({ cpu_percent: cpu }) => (cpu === null ? unknown : `${cpu.toFixed(cpu < 10 ? 1 : 0)} %`) },
  { title: 'DISK', text: ({ disk_bps: disk }) => (disk === null ? unknown : `${formatBytes(disk)}/s`) },
  { title: 'NET', text: ({ network_bps: net }) => (net === null ? unknown : `${formatBytes(net)}/s`) },
  { title: 'FILES', text: ({ num_fds: files }) => (files === null ? unknown : `${files}`) },
  { title: 'PID', text: ({ pid }) => `${pid}` },
  { title: 'USER', isLeft: true, text: ({ user, uid }) => user ?? `${uid}` },
  { title: 'SEEN', isLeft: true, text: seen },
  { title: 'CGROUP', isLeft: true, text: ({ cgroup }) => cgroup ?? unknown },
  { title: 'COMMAND', isLeft: true, text: ({ cmdline, name }) => (cmdline === '' ? `[${name}]` : cmdline) },
];

/** The output of `cantal top`. Lines are truncated to `width` unless it is null. */
export function topText({ from, to, machine, processes }: TopAnswer, width: number | null): string {
  const time = from === to ? clock(from) : `${clock(from)} to ${clock(to)}`;
  const { cpu_percent: cpu, memory_used: used, memory_total: total } = machine;
  const head = [
    time,
    ...(used === null || total === null ? [] : [`memory ${formatBytes(used)} of ${formatBytes(total)}`]),
    ...(cpu === null ? [] : [`CPU ${Math.round(cpu)} % of all cores`]),
  ].join(', ');
  if (processes.length === 0) return `${head}\n\nno process used this resource\n`;
  const rows = [
    columns.map(({ title }) => title),
    ...processes.map((process) => columns.map(({ text }) => text(process))),
  ];
  const lines = aligned(rows, { isRight: (index) => !columns[index]?.isLeft });
  return `${[head, '', ...lines].map((line) => cut(plain(line), width)).join('\n')}\n`;
}

function seen({ running, first_seen: first, last_seen: last }: TopProcess): string {
  return running ? `since ${clock(first)}` : `${clock(first)} to ${clock(last)}`;
}

function clock(ms: number): string {
  return new Date(ms).toLocaleTimeString('en-GB');
}

function cut(line: string, width: number | null): string {
  return width === null ? line : shortened(line, width);
}
