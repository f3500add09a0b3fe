import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { loadConfig } from '../../config/load.ts';
import { formatProblem } from '../../config/problem.ts';
import { alertSuffixes } from '../alerts/config.ts';
import { type CarbonConfig, carbonSchema } from './carbon/config.ts';
import { type OtlpConfig, otlpSchema } from './otlp/config.ts';
import { type Endpoint, loadEndpoint } from './push/endpoint.ts';
import { type RemoteWriteConfig, remoteWriteSchema } from './remote-write/config.ts';

/** A receiver. The suffix of the file name determines its protocol. */
export type SinkConfig =
  | ({ readonly kind: 'carbon' } & CarbonConfig)
  | ({ readonly kind: 'remote-write' } & RemoteWriteConfig)
  | ({ readonly kind: 'otlp' } & OtlpConfig);

export interface SinkFiles {
  /** File name without `.yaml`, such as `main.carbon` → configuration. */
  readonly sinks: ReadonlyMap<string, SinkConfig>;
  /** One line with the reason for each ignored file. */
  readonly warnings: readonly string[];
  /** A file for a receiver is invalid, or the folder cannot be read. */
  readonly broken: boolean;
}

const schemas = { carbon: carbonSchema, 'remote-write': remoteWriteSchema, otlp: otlpSchema } as const;
const names = Object.keys(schemas) as readonly SinkConfig['kind'][];
const suffixes = names.map((kind) => `.${kind}.yaml`);

/**
 * Reads the configuration of all receivers from a folder. An error in one file does not affect the others. A missing
 * folder means no receivers.
 */
export function loadSinks(folder: string): SinkFiles {
  let files: readonly string[];
  try {
    files = readdirSync(folder).sort();
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return {
      sinks: new Map(),
      warnings: code === 'ENOENT' ? [] : [`${folder} cannot be read (${code})`],
      broken: code !== 'ENOENT',
    };
  }
  const sinks = new Map<string, SinkConfig>();
  const warnings: string[] = [];
  let broken = false;
  for (const name of files) {
    if (alertSuffixes.some((suffix) => name.endsWith(suffix))) continue;
    const file = join(folder, name);
    const kind = names.find((each) => name.endsWith(`.${each}.yaml`));
    if (kind === undefined) {
      warnings.push(
        `${file}: not used: the name of a receiver ends in ${suffixes.join(', ')}; for alerts in ${alertSuffixes.join(', ')}`,
      );
      continue;
    }
    const loaded = kind === 'carbon' ? loadConfig(file, schemas.carbon) : loadEndpoint<Endpoint>(file, schemas[kind]);
    if (loaded.kind === 'loaded') {
      sinks.set(name.slice(0, -'.yaml'.length), { kind, ...loaded.value } as SinkConfig);
      continue;
    }
    broken = true;
    warnings.push(...loaded.problems.map((problem) => `not used: ${formatProblem(problem)}`));
  }
  return { sinks, warnings, broken };
}
