import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { nodeExposition } from '../../../src/cantal/node-exporter/exposition.ts';
import { nodeMetrics } from '../../../src/cantal/node-exporter/names.ts';
import { hasPrometheus, withoutPrometheus } from '../../cantal/prometheus.ts';
import { freePort } from '../../support/free-port.ts';
import { skipped } from '../../support/skipped.ts';
import { until } from '../../support/until.ts';
import { startAlone } from '../../web/agents.ts';

const machine = {
  nodename: 'n"1',
  sysname: 'Linux',
  release: '6.1',
  version: '#1',
  machine: 'x86_64',
  bootTimeSeconds: 5,
  timeSeconds: 7.5,
};

describe('metrics with the names of node_exporter', () => {
  it('have its units and labels', () => {
    const tip = (labels: Readonly<Record<string, string>>, value: number) => ({
      labels,
      value: ['Counter', value] as const,
      timestamp: 0,
    });
    const text = nodeExposition(
      [
        tip({ metric: 'cpu.user', cpu: '0' }, 1234),
        tip({ metric: 'cpu.user', cpu: '1' }, 100),
        tip({ metric: 'cpu.user' }, 1334),
        tip({ metric: 'memory.Active(anon)' }, 4096),
        tip({ metric: 'memory.HugePages_Free' }, 3),
        tip({ metric: 'disk.read.time', device: 'sda' }, 1500),
        tip({ metric: 'net.interface.rx.bytes', interface: 'eth0' }, 9),
        tip({ metric: 'fs.size', mount: '/a b' }, 100),
        tip({ metric: 'net.TCP.mem' }, 2),
        tip({ metric: 'hw.temp', chip: 'coretemp', sensor: 'Core 0' }, 45.5),
      ],
      machine,
    );
    expect(text.split('\n')).toEqual([
      '# TYPE node_cpu_seconds_total counter',
      'node_cpu_seconds_total{cpu="0",mode="user"} 12.34',
      'node_cpu_seconds_total{cpu="1",mode="user"} 1',
      '# TYPE node_memory_Active_anon_bytes gauge',
      'node_memory_Active_anon_bytes 4096',
      '# TYPE node_memory_HugePages_Free gauge',
      'node_memory_HugePages_Free 3',
      '# TYPE node_disk_read_time_seconds_total counter',
      'node_disk_read_time_seconds_total{device="sda"} 1.5',
      '# TYPE node_network_receive_bytes_total counter',
      'node_network_receive_bytes_total{device="eth0"} 9',
      '# TYPE node_filesystem_size_bytes gauge',
      'node_filesystem_size_bytes{device="",fstype="",mountpoint="/a b"} 100',
      '# TYPE node_sockstat_TCP_mem gauge',
      'node_sockstat_TCP_mem 2',
      '# TYPE node_sockstat_TCP_mem_bytes gauge',
      'node_sockstat_TCP_mem_bytes 8192',
      '# TYPE node_hwmon_temp_celsius gauge',
      'node_hwmon_temp_celsius{chip="coretemp",sensor="Core 0"} 45.5',
      '# TYPE node_hwmon_chip_names gauge',
      'node_hwmon_chip_names{chip="coretemp",chip_name="coretemp"} 1',
      '# TYPE node_uname_info gauge',
      'node_uname_info{nodename="n\\"1",sysname="Linux",release="6.1",version="#1",machine="x86_64"} 1',
      '# TYPE node_boot_time_seconds gauge',
      'node_boot_time_seconds 5',
      '# TYPE node_time_seconds gauge',
      'node_time_seconds 7.5',
      '',
    ]);
  });

  it('exclude series of processes, cgroups and programs', () => {
    expect(nodeMetrics({ metric: 'disk.read.bytes', device: 'sda', pid: '1' })).toEqual([]);
    expect(nodeMetrics({ metric: 'psi.io.some.total', cgroup: 'a' })).toEqual([]);
    expect(nodeMetrics({ metric: 'requests' })).toEqual([]);
  });
});

/** Typical queries of dashboards for node_exporter. */
const queries = [
  'label_replace(node_uname_info{nodename!=""}, "a", "$1", "nodename", "(.*)")',
  'count(count(node_cpu_seconds_total{job="node"}) by (cpu))',
  '100 * (1 - avg(rate(node_cpu_seconds_total{mode="idle"}[1m])))',
  '100 * (1 - node_memory_MemAvailable_bytes / node_memory_MemTotal_bytes)',
  '100 - 100 * node_filesystem_avail_bytes{mountpoint="/",fstype!="rootfs"} / node_filesystem_size_bytes{mountpoint="/",fstype!="rootfs"}',
  'rate(node_network_receive_bytes_total{device="lo"}[1m]) * 8',
  'node_time_seconds - node_boot_time_seconds > 0',
  'node_load1 / on(instance) count(node_cpu_seconds_total{mode="system"}) by (instance)',
  'rate(node_context_switches_total[1m]) + rate(node_intr_total[1m]) > 0',
  'node_sockstat_TCP_alloc + node_netstat_Tcp_CurrEstab >= 0',
];

describe.skipIf(skipped(hasPrometheus, 'scrapes of the names of node_exporter', withoutPrometheus))(
  'GET /metrics/node',
  () => {
    it('answers the queries of dashboards for node_exporter in Prometheus', async () => {
      const folder = mkdtempSync(join(tmpdir(), 'node-exporter-'));
      const agent = await startAlone();
      const port = await freePort();
      writeFileSync(
        join(folder, 'prometheus.yml'),
        `scrape_configs:
  - job_name: node
    scrape_interval: 1s
    metrics_path: /metrics/node
    static_configs: [{targets: ["${new URL(agent.origin).host}"]}]
`,
      );
      const words = [`--config.file=${folder}/prometheus.yml`, `--storage.tsdb.path=${folder}/data`];
      const prometheus = spawn('prometheus', [...words, `--web.listen-address=127.0.0.1:${port}`], { stdio: 'ignore' });
      try {
        const results = async (query: string): Promise<number> => {
          const url = `http://127.0.0.1:${port}/api/v1/query?${new URLSearchParams({ query })}`;
          const reply = await fetch(url).catch(() => null);
          const { data } = ((await reply?.json().catch(() => null)) ?? {}) as {
            readonly data?: { readonly result: [] };
          };
          return data?.result.length ?? 0;
        };
        for (const query of queries)
          await until(
            async () => (await results(query)) > 0,
            () => query,
          );
      } finally {
        prometheus.kill('SIGKILL');
        await agent.kill();
        rmSync(folder, { recursive: true, force: true });
      }
    });
  },
);
