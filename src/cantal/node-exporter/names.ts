import { pageBytes } from '../../base/page-size.ts';
import type { Labels } from '../query/dataset.ts';

/** A metric as node_exporter names it. */
export interface NodeMetric {
  /** Without "node_". */
  readonly name: string;
  readonly type: 'counter' | 'gauge';
  readonly labels: Readonly<Record<string, string>>;
  /** Its value is that of cantal divided by this. A division by 100 gives a short decimal number, unlike a factor. */
  readonly divisor: number;
}

type Named = Omit<NodeMetric, 'labels'>;

const counter = (name: string, divisor = 1): Named => ({ name, type: 'counter', divisor });
const gauge = (name: string, divisor = 1): Named => ({ name, type: 'gauge', divisor });

const ticks = 100;
const milliseconds = 1000;
const microseconds = 1_000_000;
const sectorBytes = 512;

const machine: Readonly<Record<string, Named>> = {
  load_avg_1min: gauge('load1'),
  load_avg_5min: gauge('load5'),
  load_avg_15min: gauge('load15'),
  procs_running: gauge('procs_running'),
  procs_blocked: gauge('procs_blocked'),
  proc_total: gauge('processes_threads'),
  open_files: gauge('filefd_allocated'),
  intr: counter('intr_total'),
  'cpu.ctxt': counter('context_switches_total'),
  'cpu.forks': counter('forks_total'),
  'psi.cpu.some.total': counter('pressure_cpu_waiting_seconds_total', microseconds),
  'psi.io.some.total': counter('pressure_io_waiting_seconds_total', microseconds),
  'psi.io.full.total': counter('pressure_io_stalled_seconds_total', microseconds),
  'psi.memory.some.total': counter('pressure_memory_waiting_seconds_total', microseconds),
  'psi.memory.full.total': counter('pressure_memory_stalled_seconds_total', microseconds),
  'psi.irq.full.total': counter('pressure_irq_stalled_seconds_total', microseconds),
};

const disk: Readonly<Record<string, Named>> = {
  'disk.read.ops': counter('disk_reads_completed_total'),
  'disk.read.merges': counter('disk_reads_merged_total'),
  'disk.read.bytes': counter('disk_read_bytes_total'),
  'disk.read.time': counter('disk_read_time_seconds_total', milliseconds),
  'disk.write.ops': counter('disk_writes_completed_total'),
  'disk.write.merges': counter('disk_writes_merged_total'),
  'disk.write.bytes': counter('disk_written_bytes_total'),
  'disk.write.time': counter('disk_write_time_seconds_total', milliseconds),
  'disk.discard.ops': counter('disk_discards_completed_total'),
  'disk.discard.merges': counter('disk_discards_merged_total'),
  'disk.discard.bytes': counter('disk_discarded_sectors_total', sectorBytes),
  'disk.discard.time': counter('disk_discard_time_seconds_total', milliseconds),
  'disk.flush.ops': counter('disk_flush_requests_total'),
  'disk.flush.time': counter('disk_flush_requests_time_seconds_total', milliseconds),
  'disk.in_progress': gauge('disk_io_now'),
  'disk.time': counter('disk_io_time_seconds_total', milliseconds),
  'disk.weighted_time': counter('disk_io_time_weighted_seconds_total', milliseconds),
};

const fileSystem: Readonly<Record<string, Named>> = {
  'fs.size': gauge('filesystem_size_bytes'),
  'fs.free': gauge('filesystem_free_bytes'),
  'fs.avail': gauge('filesystem_avail_bytes'),
  'fs.files': gauge('filesystem_files'),
  'fs.files_free': gauge('filesystem_files_free'),
  'fs.hung': gauge('filesystem_device_error'),
};

/** Those that node_exporter has without options. */
const netstat =
  /^(Icmp6?\.(In|Out)(Msgs|Errors)|Ip\.Forwarding|Ip(6|Ext)\.(In|Out)Octets|Tcp\.(ActiveOpens|PassiveOpens|CurrEstab|InSegs|OutSegs|OutRsts|RetransSegs|InErrs|MaxConn)|TcpExt\.(ListenDrops|ListenOverflows|Syncookies\w+|TCPOFOQueue|TCPRcvQDrop|TCPSynRetrans|TCPTimeouts)|Udp(Lite)?6?\.(InDatagrams|OutDatagrams|InErrors|NoPorts|RcvbufErrors|SndbufErrors))$/;
const sockstat = /^(sockets\.used|(TCP|UDP|UDPLITE|RAW|FRAG)6?\.(inuse|orphan|tw|alloc|mem|memory))$/;
const vmstat = /^(oom_kill|pgfault|pgmajfault|pgpgin|pgpgout|pswpin|pswpout)$/;

/** The names for a series of cantal: none if node_exporter has nothing like it. */
export function nodeMetrics(labels: Labels): readonly NodeMetric[] {
  const { metric = '', cpu, device, interface: port, mount, chip, sensor } = labels;
  // Series of programs, processes and cgroups may have the same names.
  if (labels.pid !== undefined || labels.cgroup !== undefined || labels.group !== undefined) return [];
  const one = (named: Named | undefined, own: NodeMetric['labels'] = {}): readonly NodeMetric[] =>
    named === undefined ? [] : [{ ...named, labels: own }];

  if (cpu !== undefined) return one(...processorTime(metric, cpu));
  if (device !== undefined && metric.startsWith('disk.')) return one(disk[metric], { device });
  if (port !== undefined) return one(interfaceCounter(metric), { device: port });
  if (mount !== undefined)
    return one(fileSystem[metric], { device: labels.device ?? '', fstype: labels.fstype ?? '', mountpoint: mount });
  if (metric === 'hw.temp') return one(gauge('hwmon_temp_celsius'), { chip: chip ?? '', sensor: sensor ?? '' });
  const [, first = '', rest = ''] = /^(memory|vm|net)\.(.+)$/.exec(metric) ?? [];
  switch (first) {
    case 'memory':
      return one(memoryName(rest));
    case 'vm':
      return vmstat.test(rest) ? one(counter(`vmstat_${rest}`)) : [];
    case 'net':
      return networkNames(rest).map((named) => ({ ...named, labels: {} }));
    default:
      return one(machine[metric]);
  }
}

function processorTime(metric: string, cpu: string): readonly [Named | undefined, NodeMetric['labels']?] {
  const mode = metric.slice('cpu.'.length);
  if (mode === 'guest') return [counter('cpu_guest_seconds_total', ticks), { cpu, mode: 'user' }];
  if (mode === 'guest_nice') return [counter('cpu_guest_seconds_total', ticks), { cpu, mode: 'nice' }];
  return /^(user|nice|system|idle|iowait|irq|softirq|steal)$/.test(mode)
    ? [counter('cpu_seconds_total', ticks), { cpu, mode }]
    : [undefined];
}

function interfaceCounter(metric: string): Named | undefined {
  const [, way, what] = /^net\.interface\.(rx|tx)\.(\w+)$/.exec(metric) ?? [];
  return what === undefined ? undefined : counter(`network_${way === 'rx' ? 'receive' : 'transmit'}_${what}_total`);
}

/** "Active(anon)" is Active_anon_bytes. Numbers of pages have no unit in their names. */
function memoryName(field: string): Named | undefined {
  if (field === 'ZfsReclaimable') return undefined;
  const name = field.replace(/\((\w+)\)/, '_$1');
  return gauge(`memory_${name}${/^HugePages_/.test(field) ? '' : '_bytes'}`);
}

function networkNames(name: string): readonly Named[] {
  const text = name.replace('.', '_');
  if (netstat.test(name))
    return [/CurrEstab|MaxConn|Forwarding/.test(name) ? gauge(`netstat_${text}`) : counter(`netstat_${text}`)];
  if (!sockstat.test(name)) return [];
  return [
    gauge(`sockstat_${text}`),
    ...(name.endsWith('.mem') ? [gauge(`sockstat_${text}_bytes`, 1 / pageBytes())] : []),
  ];
}
