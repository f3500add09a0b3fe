import { advice, command } from '../../base/advice.ts';
import type { BuiltInRule } from './rule.ts';

const minuteMs = 60_000;

/**
 * These rules run on the control loop, so each selects a few series by name. Full disks, clocks and lost hosts need no
 * rule: the agent's own checks report them.
 */
export const builtInRules: readonly BuiltInRule[] = [
  {
    name: 'memory-pressure',
    expr: 'rate(cantal_psi_memory_full_total{cgroup=""}[1m]) / 1e6 > 0.1',
    forMs: 5 * minuteMs,
    severity: 'warning',
    message: 'All tasks wait for memory {{ $value | humanizePercentage }} of the time',
    advice: advice`Find the largest processes: ${command('cantal', 'top')}`,
  },
  {
    name: 'io-pressure',
    expr: 'rate(cantal_psi_io_full_total{cgroup=""}[1m]) / 1e6 > 0.5',
    forMs: 15 * minuteMs,
    severity: 'warning',
    message: 'All tasks wait for disks {{ $value | humanizePercentage }} of the time',
    advice: advice`Find the busiest processes: ${command('cantal', 'top', '--by', 'disk')}`,
  },
  {
    name: 'cpu-pressure',
    expr: 'rate(cantal_psi_cpu_some_total{cgroup=""}[1m]) / 1e6 > 0.8',
    forMs: 30 * minuteMs,
    severity: 'warning',
    message: 'Tasks wait for a processor {{ $value | humanizePercentage }} of the time',
    advice: advice`Find the busiest processes: ${command('cantal', 'top', '--by', 'cpu')}`,
  },
  {
    name: 'swapping',
    expr: 'rate(cantal_vm_pswpin_total[1m]) > 1000',
    forMs: 10 * minuteMs,
    severity: 'warning',
    message: 'The host reads {{ $value }} pages per second from swap',
    advice: 'Move instances to other hosts, or add memory.',
  },
  {
    name: 'oom-kills',
    // The problem out-of-memory reports kills in containers.
    expr: 'increase(cantal_vm_oom_kill_total[15m]) > 0 unless on () increase(cantal_containers_oom_kills_total{group="lithos"}[15m]) > 0',
    forMs: 2 * minuteMs,
    severity: 'warning',
    message: 'The kernel killed a process for lack of memory in the last 15 minutes',
    advice: advice`Find the process: ${command('journalctl', '-k', '-g', 'oom-kill')}`,
  },
  {
    name: 'restart-loop',
    // The problems of apps name the cause and end with it. This rule would outlast them by ten minutes.
    expr: 'sum(increase(cantal_containers_failures_total{group="lithos"}[10m])) - (sum(increase(cantal_containers_app_failures_total{group="lithos"}[10m])) or vector(0)) >= 3',
    forMs: 15 * minuteMs,
    severity: 'error',
    message: 'Instances keep failing: about {{ $value }} times in 10 minutes',
    advice: advice`Find the instances with restarts: ${command('lithos', 'ps')}`,
  },
  {
    name: 'process-limit',
    expr: 'cantal_cgroup_pids_current / (cantal_cgroup_pids_max >= 20) > 0.9',
    forMs: 5 * minuteMs,
    severity: 'warning',
    message: '{{ $labels.cgroup }} uses {{ $value | humanizePercentage }} of its limit of processes and threads',
    advice: 'Check the program for a leak, or raise the limit.',
  },
  {
    name: 'mount-hung',
    expr: 'cantal_fs_hung > 0',
    forMs: minuteMs,
    severity: 'error',
    message: 'The file system at {{ $labels.mount }} does not answer',
    advice: 'Check its server or its device.',
  },
  {
    name: 'raid-degraded',
    expr: 'cantal_md_disks_missing > 0',
    forMs: minuteMs,
    severity: 'error',
    message: 'The array {{ $labels.device }} lacks {{ $value }} of its disks',
    advice: advice`Find the failed disk: ${command('mdadm', '--detail', '/dev/{{ $labels.device }}')}`,
  },
  {
    name: 'network-errors',
    expr: 'rate(cantal_net_interface_rx_errs_total[1m]) + rate(cantal_net_interface_tx_errs_total[1m]) > 1',
    forMs: 10 * minuteMs,
    severity: 'warning',
    message: '{{ $labels.interface }} has {{ $value }} errors per second',
    advice: 'Check the cable and the port of the switch.',
  },
  {
    name: 'listen-overflow',
    expr: 'rate(cantal_net_tcp_ext_listen_overflows_total[1m]) > 1',
    forMs: 5 * minuteMs,
    severity: 'warning',
    message: 'Servers miss {{ $value }} connections per second because their queues are full',
    advice: advice`Find the full queue: ${command('ss', '-ltnp')}`,
  },
  {
    name: 'metrics-refused',
    expr: 'increase(cantal_series_refused_total{group="cantal"}[1m]) > 0',
    forMs: 5 * minuteMs,
    severity: 'warning',
    message: 'The agent refuses new metrics because it holds too many',
    advice: 'Raise --max-metrics, or export fewer metrics.',
  },
  {
    name: 'app-metrics',
    expr: 'max by (app, process, reason) (cantal_scrape_problem{group="scrape"}) > 0',
    forMs: minuteMs,
    severity: 'warning',
    message: 'Metrics of {{ $labels.app }}/{{ $labels.process }} are missing: {{ $labels.reason }}',
    advice: 'Correct the program, or the key metrics in stellwerk.yaml. Labels must not contain ids or paths.',
  },
];
