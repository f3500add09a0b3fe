import type { Labels } from './answer.ts';
import { shownName } from './cgroup-name.ts';

export function labelText(labels: Labels, without: readonly string[] = []): string {
  return Object.entries(labels)
    .filter(([label]) => !without.includes(label))
    .map(([label, value]) => `${label}=${value}`)
    .join(' ');
}

/** Formats labels for display. */
export function shownLabels(labels: Labels, without: readonly string[] = []): string {
  return labelText(labels.cgroup === undefined ? labels : { ...labels, cgroup: shownName(labels.cgroup) }, without);
}

/** The title attribute has the labels in search syntax. */
export function LabelWords({ labels, without }: { labels: Labels; without: readonly string[] }) {
  return <span title={labelText(labels, without)}>{shownLabels(labels, without)}</span>;
}
