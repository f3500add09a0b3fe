// The server's side of a push, as gitprotocol-pack(5) describes it. The pack passes through unread.
import { PassThrough, type Readable, type Writable } from 'node:stream';
import { shortened } from '../../../base/shortened.ts';
import { maxPieceBytes, maxPushedRefs, type OpenedPush, type PushCommands } from '../../../features/builder/git/api.ts';
import { flushPacket, onBand, readSection, section, zeroId } from '../../../features/builder/git/pkt-line.ts';
import { plain, plainText } from '../../../terminal/plain.ts';

export interface RefStatus {
  readonly ref: string;
  /** Null: it is accepted. */
  readonly refusal: string | null;
}

export interface GitWire {
  advertise(push: Pick<OpenedPush, 'branches' | 'haves'>): void;
  /** Null: the client has nothing to push. */
  commands(): Promise<PushCommands | null>;
  /** All that has arrived of the pack, up to the size of a piece. Null: the input has ended. */
  piece(): Promise<Buffer | null>;
  say(lines: readonly string[]): void;
  keepAlive(): void;
  report(statuses: readonly RefStatus[]): void;
}

const capabilities = 'report-status delete-refs side-band-64k quiet ofs-delta push-options object-format=sha1';
const maxSectionBytes = 1024 * 1024;
const tooManyRefs = `a push may have at most ${maxPushedRefs} refs; name the branch that you need`;

/** `errors` gets the text for a client without side bands. */
export function gitWire(input: Readable, output: Writable, errors: Writable): GitWire {
  // It fills while a piece is on its way, so that the next request carries more.
  const chunks: AsyncIterator<Buffer> = input
    .pipe(new PassThrough({ readableHighWaterMark: maxPieceBytes }))
    [Symbol.asyncIterator]();
  let unread: Buffer = Buffer.alloc(0);
  let asked: readonly string[] = [];
  const hasBands = (): boolean => asked.includes('side-band-64k');

  async function readMore(): Promise<boolean> {
    const { done, value } = await chunks.next();
    if (!done) unread = Buffer.concat([unread, value]);
    return !done;
  }

  async function lines(): Promise<readonly string[]> {
    for (;;) {
      const found = readSection(unread);
      if (found !== null) {
        unread = found.rest;
        return found.lines;
      }
      if (unread.length > maxSectionBytes) throw new Error(tooManyRefs);
      if (!(await readMore())) return [];
    }
  }

  return {
    advertise({ branches, haves }) {
      // With the zero id, git can delete a branch, but never holds a push back as up to date or as no fast-forward.
      const refs = [...branches.map((name) => `${zeroId} refs/heads/${name}`), ...haves.map((id) => `${id} .have`)];
      output.write(section(refs.map((line, at) => (at === 0 ? `${line}\0${capabilities}` : line))));
    },
    async commands() {
      const all = await lines();
      const shallow = all.flatMap((line) => /^shallow (\S+)$/.exec(line)?.[1] ?? []);
      const commands = all.filter((line) => !line.startsWith('shallow ')).map((line) => line.split('\0'));
      if (commands.length === 0) return null;
      if (commands.length > maxPushedRefs) throw new Error(tooManyRefs);
      asked = commands[0]?.[1]?.split(' ') ?? [];
      const updates = commands.map(([command = '']) => {
        const [, commit = '', ref = ''] = command.split(' ');
        return { ref, commit: commit === zeroId ? null : commit };
      });
      return { updates, shallow, options: asked.includes('push-options') ? await lines() : [] };
    },
    async piece() {
      if (unread.length === 0 && !(await readMore())) return null;
      const piece = unread.subarray(0, maxPieceBytes);
      unread = unread.subarray(piece.length);
      return piece;
    },
    say(said) {
      const text = Buffer.from(plainText(said));
      if (hasBands()) output.write(onBand(2, text));
      else errors.write(text);
    },
    keepAlive() {
      if (hasBands()) output.write(onBand(1, Buffer.alloc(0)));
    },
    report(statuses) {
      const lineOf = ({ ref, refusal }: RefStatus): string =>
        refusal === null ? `ok ${ref}` : `ng ${ref} ${shortened(plain(refusal), 200)}`;
      const report = section(['unpack ok', ...statuses.map(lineOf)]);
      if (asked.includes('report-status')) output.write(hasBands() ? onBand(1, report) : report);
      if (hasBands()) output.write(flushPacket);
    },
  };
}
