import { formatBytes } from '../../../base/quantities.ts';
import { plainText } from '../../../terminal/plain.ts';
import { progressLine } from '../../../terminal/progress-line.ts';

const [redrawMs, reminderMs] = [200, 10_000];

/** Counts the bytes of a stream, and shows them on standard error until `end`. */
export class Meter {
  bytes = 0;
  readonly #line = progressLine(process.stderr);
  readonly #timer: NodeJS.Timeout;

  constructor(title: string, totalBytes?: number) {
    const { isLive, show } = this.#line;
    const tell = (): void => {
      const text = `${title}: ${formatBytes(this.bytes)}${totalBytes ? ` of ${formatBytes(totalBytes)}` : ''} ...`;
      if (isLive) show(text);
      else process.stderr.write(plainText([text]));
    };
    this.#timer = setInterval(tell, isLive ? redrawMs : reminderMs);
  }

  async *count(source: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of source) {
      this.bytes += chunk.length;
      yield chunk;
    }
  }

  end(): void {
    clearInterval(this.#timer);
    this.#line.clear();
  }
}
