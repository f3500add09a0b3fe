// OTLP/HTTP with binary protobuf: opentelemetry.io/docs/specs/otlp.
import { gzipSync } from 'node:zlib';
import { version } from '../../../base/version.ts';
import { otlpHeaders, otlpWriter, partialSuccess } from '../../../cantal/sinks/otlp/encode.ts';
import { post } from '../../../cantal/sinks/push/post.ts';
import { type Entry, instanceText, type Source } from '../reading/entry.ts';
import { headersOf, type Target } from '../target.ts';
import type { Sink } from './step.ts';

const [badRequest, tooLarge] = [400, 413];
/** Shorter words, such as `logs`, also occur in the explanations of a receiver. */
const minTokenLength = 12;

export function otlpSink(target: Target, hostname: string): Sink {
  const [url, headers] = [logsUrl(target.url), headersOf(target)];
  const endpoint = { url, headers, tokenFile: null, hasSecretPath: true, secrets: tokensIn(url, headers) };
  return async (entries, stopped) => {
    let status = 0;
    // The specification repeats fewer requests. But the lines are on the disk, and can wait until somebody corrects a token.
    const retries = (answered: number): boolean => {
      status = answered;
      return status !== badRequest && status !== tooLarge;
    };
    const protocol = { headers: otlpHeaders, retries, partly: partialSuccess };
    const body = gzipSync(logsRequest(entries, hostname), { level: 1 });
    const outcome = await post({ ...endpoint, protocol, userAgent: `stellwerk/${version}` }, body, stopped);
    return outcome.kind === 'refused' && status === tooLarge ? { ...outcome, kind: 'too-large' } : outcome;
  };
}

/** A receiver may quote only the token of `Api-Token TOKEN`, `?key=TOKEN` or `/TOKEN/v1/logs`. */
function tokensIn(url: string, headers: Readonly<Record<string, string>>): readonly string[] {
  const { pathname, search, searchParams } = new URL(url);
  const words = [pathname, search, ...Object.values(headers)].flatMap((text) => text.split(/[\s/?&=,;:@"]+/));
  return [...searchParams.values(), ...words.filter(({ length }) => length >= minTokenLength)];
}

/** Most services name the base of all signals, as OTEL_EXPORTER_OTLP_ENDPOINT takes it. */
export function logsUrl(given: string): string {
  const url = new URL(given);
  const path = url.pathname.replace(/\/$/, '');
  url.pathname = path.endsWith('/logs') ? path : `${path}/v1/logs`;
  return url.href;
}

/** An ExportLogsServiceRequest. Field numbers are from opentelemetry/proto/logs/v1/logs.proto. */
export function logsRequest(entries: readonly Entry[], hostname: string): Uint8Array {
  const { writer, message, text, attribute, time } = otlpWriter();
  const bySource = new Map<Source, Entry[]>(entries.map(({ source }) => [source, []]));
  for (const entry of entries) bySource.get(entry.source)?.push(entry);
  for (const [source, own] of bySource) {
    message(1, () => {
      message(1, () => {
        for (const [key, value] of Object.entries(resourceOf(source, hostname))) if (value) attribute(1, key, value);
      });
      message(2, () => {
        message(1, () => text(1, 'stellwerk'));
        let [lastMs, nanoseconds] = [0, 0];
        for (const entry of own) {
          // Receivers sort by time, and Loki drops a line that repeats the time and the text of another one.
          [lastMs, nanoseconds] = [entry.timeMs, entry.timeMs === lastMs ? nanoseconds + 1 : 0];
          message(2, () => {
            time(1, entry.timeMs, nanoseconds);
            message(5, () => text(1, entry.text));
          });
        }
      });
    });
  }
  return writer.finish();
}

function resourceOf(source: Source, hostname: string): Readonly<Record<string, string | null>> {
  return {
    'service.name': source.app,
    'service.version': source.instance && `r${source.instance.release}`,
    // Loki makes a stream of it. In a shared stream, it would refuse the lines of a log that is far behind the others.
    'service.instance.id': `${hostname}/${source.log === 'request' ? 'router' : (instanceText(source) ?? 'agent')}`,
    'host.name': hostname,
    'stellwerk.process': source.process,
    'stellwerk.log': source.log,
  };
}
