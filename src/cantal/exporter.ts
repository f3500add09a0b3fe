import { promisify } from 'node:util';
import { constants, gzip } from 'node:zlib';
import { type HttpRequest, problem, type Reply } from '../http/route.ts';
import type { ExportRequest } from '../native/export.ts';
import { inFormat } from './other-formats.ts';
import { type CostLimit, tooMuchAsked } from './query/cost.ts';
import { compileRegex } from './query/regex.ts';
import { scanAnswers } from './scan-answers.ts';
import type { Cantal } from './shell.ts';

type WithoutPattern<Request> = Request extends unknown ? Omit<Request, 'pattern'> : never;

export interface ExporterOptions {
  /** The client's pattern; default: all series. */
  readonly pattern?: string | undefined;
  /** The type of a text that is not JSON. */
  readonly contentType?: string;
}

/** Reading one sample costs as much as this many steps of a pattern. */
const stepsPerSample = 30;
/**
 * Compression takes about 6 ms per megabyte, once for each scan. Clients do not notice the difference for smaller
 * answers.
 */
const minPackedBytes = 32 * 1024;
const packed = promisify(gzip);

/** The client has used up its budget in the meantime, so its query is not executed. */
class NotLetIn extends Error {}

/** Answers with all series. Each is created once for each scan, without blocking the event loop. */
export function exporter(cantal: Pick<Cantal, 'onScan' | 'exported'>, cost: CostLimit) {
  const answers = scanAnswers<Awaited<ReturnType<Cantal['exported']>>>();
  const others = scanAnswers<Buffer>();
  cantal.onScan(() => {
    answers.forget();
    others.forget();
  });

  return async function ask(
    { remoteAddress, wanted }: Pick<HttpRequest, 'remoteAddress' | 'wanted'>,
    request: WithoutPattern<ExportRequest>,
    { pattern = '', contentType }: ExporterOptions = {},
  ): Promise<Reply<never>> {
    const regex = compileRegex(pattern);
    if (regex.kind === 'bad') return problem(400, `pattern: ${regex.reason}`);
    // If the client accepts no supported format, the server refuses the request.
    const format = (contentType === undefined ? wanted?.format : null) ?? 'json';
    const isDear = typeof regex.program !== 'string' || ('since' in request && request.since !== null);
    const refusal = (): number | null => (isDear ? cost.refusal(remoteAddress) : null);
    const question = JSON.stringify([pattern, request]);
    for (;;) {
      const wait = refusal();
      if (wait !== null) return tooMuchAsked(wait);
      try {
        const { bytes, samples, steps, complete } = await answers.get(question, async () => {
          // Earlier queries of the client may have been charged in the meantime.
          if (refusal() !== null) throw new NotLetIn();
          return cantal.exported({ ...request, pattern: regex.program } as ExportRequest);
        });
        cost.charge(remoteAddress, samples + steps / stepsPerSample);
        if (!complete) return problem(400, 'pattern: it takes too long on the names of all series');
        const written =
          format === 'json' ? bytes : await others.get(`${format} ${question}`, () => inFormat(bytes, format));
        if (wanted?.gzip !== true || written.length < minPackedBytes) return replyOf(written, contentType);
        const small = await others.get(`${format} gzip ${question}`, () =>
          packed(written, { level: constants.Z_BEST_SPEED }),
        );
        return replyOf(small, contentType, { 'content-encoding': 'gzip' });
      } catch (error) {
        if (!(error instanceof NotLetIn)) throw error;
      }
    }
  };
}

/** Native code has written the answer, so the reply has its bytes but no value. */
function replyOf(bytes: Buffer, contentType: string | undefined, headers: Record<string, string> = {}): Reply<never> {
  return contentType === undefined
    ? { status: 200, json: null as never, bytes, headers }
    : { status: 200, text: bytes, contentType, headers };
}
