import type { FreshSeries } from './batch.ts';

/** A protocol that sends batches of samples by HTTP POST. */
export interface Protocol {
  readonly headers: Readonly<Record<string, string>>;
  /** Encodes the body of a request. */
  encode(series: readonly FreshSeries[]): Promise<Uint8Array> | Uint8Array;
  /** Whether it can say that a series has ended. */
  readonly ends?: boolean;
  /** Whether a request refused with this status may be repeated. */
  retries(status: number): boolean;
  /** The samples that were refused in an accepted request, and the reason. */
  partly?(body: Uint8Array): { readonly samples: number; readonly reason: string } | null;
}
