// Selects the few anomalies that a person would act on. On a busy host, some series always deviate.
import type { Labels } from './query/dataset.ts';

export interface Deviation {
  readonly labels: Labels;
  /** Below 0: less than usual. */
  readonly score: number;
  readonly lastedMs: number;
  /** The level, or the rate per second of a counter. */
  readonly value: number | null;
}

interface Concern {
  readonly metric: RegExp;
  /** A rise counts from this value on. Absent: only a fall counts. */
  readonly from?: number;
  readonly text: string;
}

const mib = 1024 * 1024;
/** Builds, deployments and jobs cause shorter deviations all day. */
const minMs = 60_000;

const concerns: readonly Concern[] = [
  { metric: /^memory\.MemAvailable$/, text: 'Available memory has fallen sharply' },
  { metric: /^fs\.(avail|files_free)$/, text: 'Free disk space has fallen sharply' },
  { metric: /^cgroup\.memory\.working_set$/, from: 256 * mib, text: 'Much more memory is in use' },
  { metric: /^cgroup\.cpu\.usage$/, from: 500_000, text: 'Much more CPU is in use' },
  { metric: /^cgroup\.pids\.current$/, from: 200, text: 'Many more tasks are running' },
  { metric: /^psi\.memory\.full\.total$/, from: 100_000, text: 'Programs wait for memory' },
  { metric: /^psi\.io\.full\.total$/, from: 250_000, text: 'Programs wait for disks' },
  { metric: /^vm\.pswpin$/, from: 100, text: 'The host is swapping' },
  { metric: /^net\.interface\.[rt]x\.bytes$/, from: 12_500_000, text: 'The network carries much more traffic' },
  { metric: /(^|[._])(errors?|failures?|failed)([._]|$)/, from: 1, text: 'Errors have risen' },
];

/** For each deviation, why it matters; null if it does not. */
export function concernsOf(deviations: readonly Deviation[]): readonly (string | null)[] {
  const texts = deviations.map(concernOf);
  const notable = deviations.filter((_, index) => texts[index] !== null);
  // A cgroup includes its children, so only the innermost one is named.
  return deviations.map(({ labels: { metric, cgroup } }, index) =>
    cgroup !== undefined &&
    notable.some(({ labels }) => labels.metric === metric && labels.cgroup?.startsWith(`${cgroup}.`))
      ? null
      : (texts[index] ?? null),
  );
}

function concernOf({ labels, score, lastedMs, value }: Deviation): string | null {
  const concern = concerns.find(({ metric }) => metric.test(labels.metric ?? ''));
  if (concern === undefined || lastedMs < minMs) return null;
  const counts = concern.from === undefined ? score < 0 : score > 0 && value !== null && value >= concern.from;
  return counts ? concern.text : null;
}
