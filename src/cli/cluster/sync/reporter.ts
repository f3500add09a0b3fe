import { formatSeconds } from '../../../base/durations.ts';
import { formatBytes } from '../../../base/quantities.ts';
import type { Scan } from '../../../sync/push/scan.ts';
import type { UploadEvent } from '../../../sync/push/upload.ts';
import { plain } from '../../../terminal/plain.ts';
import { type ProgressLine, progressLine } from '../../../terminal/progress-line.ts';

/** Prints the progress of an upload. A terminal gets one line that is redrawn, a log gets a line for each change. */
export class Reporter {
  readonly #path: string;
  readonly #goal: string;
  readonly #isJson: boolean;
  readonly #line: ProgressLine;
  #startMs = performance.now();
  #shown = { atMs: performance.now(), states: '' };
  #readBytes = 0;
  #wasSafe = false;

  constructor(path: string, goal: 'ready' | 'removed', isJson: boolean) {
    this.#path = path;
    this.#goal = goal;
    this.#isJson = isJson;
    this.#line = progressLine(process.stdout, !isJson);
  }

  readonly onRead = (bytes: number): void => {
    this.#readBytes += bytes;
    this.#progress('', { kind: 'reading', bytes: this.#readBytes }, () => `${formatBytes(this.#readBytes)} read`);
  };

  scanned(scan: Scan): void {
    const notes = [
      [scan.special, 'devices, pipes and sockets left out'],
      [scan.setId, 'set-user-id and set-group-id bits left out'],
      [scan.withAttributes, 'files whose extended attributes are left out'],
      [scan.private, 'files and folders that only root can read on the hosts'],
    ] as const;
    this.#print({ kind: 'scanned', ...scan }, [
      `${this.#path}: ${scan.files} files, ${formatBytes(scan.bytes)}, read in ${this.#elapsed()}; id ${scan.id.slice(0, 12)}`,
      ...notes.filter(([count]) => count > 0).map(([count, what]) => `${what}: ${count}`),
    ]);
    this.#startMs = performance.now();
  }

  readonly onEvent = (event: UploadEvent): void => {
    if (event.kind === 'accepted')
      this.#print(event, [`accepted by ${event.target}; signed as ${event.signer} (${event.fingerprint})`]);
    else if (event.kind === 'lost')
      this.#progress('lost', event, () => `${event.target}: ${event.reason}; trying again`);
    else {
      const { kind, ready, total, others } = event.outcome;
      const sent = this.#goal === 'ready' ? `; ${formatBytes(event.sentBytes)} sent in ${this.#elapsed()}` : '';
      const line = `${this.#goal} on ${ready} of ${total} hosts${sent}`;
      if (event.safe && !this.#wasSafe && ready < total && total > 1)
        this.#print({ kind: 'safe' }, ['every piece is on two hosts; they can finish without this command']);
      this.#wasSafe ||= event.safe;
      const states = event.nodes.map(({ state }) => state).join();
      if (kind === 'done') this.#print(event, [line, ...others.map((other) => `  ${other}`)]);
      else this.#progress(states, event, () => [line, ...others.slice(0, 3)].join('; '));
    }
  };

  /** Removes the line that is being redrawn. */
  clear(): void {
    this.#line.clear();
  }

  #elapsed(): string {
    return formatSeconds(performance.now() - this.#startMs);
  }

  #print(event: object, lines: readonly string[]): void {
    this.clear();
    process.stdout.write(
      `${this.#isJson ? JSON.stringify({ path: this.#path, ...event }) : lines.map(plain).join('\n')}\n`,
    );
  }

  #progress(states: string, event: object, line: () => string): void {
    if (states === this.#shown.states && performance.now() - this.#shown.atMs < (this.#line.isLive ? 200 : 10_000))
      return;
    this.#shown = { atMs: performance.now(), states };
    if (this.#line.isLive) this.#line.show(line());
    else this.#print(event, [line()]);
  }
}
