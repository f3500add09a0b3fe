import { compileRegex, remembering } from '../../query/regex.ts';
import type { SeriesSource } from '../../query/source.ts';
import { otlp } from '../otlp/encode.ts';
import { remoteWrite } from '../remote-write/encode.ts';
import { type Batch, type Chosen, nextPart, samplesOf } from './batch.ts';
import type { Protocol } from './protocol.ts';

/** Everything that determines the requests to a receiver, as plain data. */
export interface PushTarget {
  readonly config: { readonly pattern: string; readonly processes: boolean } & (
    | { readonly kind: 'remote-write'; readonly job: string }
    | { readonly kind: 'otlp' }
  );
  readonly hostname: string;
  readonly cluster: string | null;
  readonly version: string;
  readonly bootTimeMs: number;
}

/** One request. `rest` null: it completes the batch. */
export interface PushPart {
  readonly body: Uint8Array;
  readonly samples: number;
  readonly rest: Batch | null;
}

export type PartEncoder = (source: SeriesSource, batch: Batch) => Promise<PushPart>;

export function partEncoder(protocol: Protocol, chosen: Chosen): PartEncoder {
  return async (source, batch) => {
    const { series, rest } = nextPart(source, batch, chosen);
    return { body: await protocol.encode(series), samples: samplesOf(series), rest };
  };
}

export function targetEncoder(target: PushTarget): PartEncoder {
  const protocol = protocolOf(target);
  const regex = compileRegex(target.config.pattern);
  return partEncoder(protocol, {
    // Invalid patterns were already refused when the file was read.
    passes: regex.kind === 'bad' ? () => false : remembering(regex.test),
    processes: target.config.processes,
    ends: protocol.ends ?? false,
  });
}

export function protocolOf({ config, hostname, cluster, version, bootTimeMs }: PushTarget): Protocol {
  if (config.kind === 'remote-write') {
    const labels = [['instance', hostname] as const, ['job', config.job] as const];
    return remoteWrite(cluster === null ? labels : [...labels, ['cluster', cluster]]);
  }
  const resource = {
    'service.name': 'cantal',
    'service.version': version,
    'service.instance.id': hostname,
    'host.name': hostname,
    ...(cluster === null ? {} : { 'cantal.cluster': cluster }),
  };
  return otlp({ resource, version, bootTimeMs });
}
