import type { Answer } from '../../../src/http/endpoint.ts';
import { type Labels, lineId } from './answer.ts';

/** A series that deviates from its behaviour in the last hour. */
export interface Anomaly {
  readonly labels: Labels;
  /** Distance from its mean in standard deviations; below 0: less than usual. */
  readonly score: number;
  /** ms since the epoch */
  readonly since: number;
  /** Why a person should look at it. */
  readonly concern?: string;
}

/** The largest deviation is first. */
export type Anomalies = Answer<'GET /v1/anomalies'>;

/** Links to this series in the explorer, which lists other series of the same name below it. */
export function exploreHref({ labels }: Anomaly): string {
  const name = (labels.metric ?? '').replace(/[^\w\s]/g, '\\$&');
  return `/local/metrics?${new URLSearchParams({ q: `^${name}$`, pick: lineId(labels) })}`;
}

/** Formats the size and direction of a deviation, such as "14 σ less". */
export function scoreWords(score: number): string {
  const size = Math.abs(score);
  return `${size >= 1000 ? 'over 1000' : Math.round(size)} σ ${score < 0 ? 'less' : 'more'}`;
}
