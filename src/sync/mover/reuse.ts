import { merged, sizesIn, sum } from '../image/outline.ts';
import { type Found, maxNetworkBytes } from '../protocols.ts';

export interface Exchange {
  /** The source's answer, inflated. Null: the source has failed. */
  ask(found: readonly string[]): Promise<Buffer | null>;
  /** Looks for the parts in the images of this node. */
  find(outline: Buffer): Promise<Found>;
}

export interface Assembled {
  /** Not verified. Null: the answers of the source do not fit together. */
  readonly data: Buffer | null;
  readonly reusedBytes: number;
}

/** The outline of groups, then that of the segments in the missing groups. The third answer has the missing bytes. */
const outlineCount = 2;
const unusable: Assembled = { data: null, reusedBytes: 0 };

/** Assembles a piece from parts that this node has, and asks the source for the rest. Null: the source has failed. */
export async function assemble(exchange: Exchange, before: readonly string[] = []): Promise<Assembled | null> {
  const reply = await exchange.ask(before);
  if (reply === null) return null;
  if (before.length === outlineCount) return { data: reply, reusedBytes: 0 };
  const sizes = plausibleSizes(reply);
  if (sizes === null) return unusable;
  const { found, data: local } = await exchange.find(reply);
  const rest =
    local.length === sum(sizes)
      ? { data: Buffer.alloc(0), reusedBytes: 0 }
      : await assemble(exchange, [...before, found]);
  if (rest?.data == null) return rest;
  return {
    data: merged(sizes, Buffer.from(found, 'base64'), local, rest.data),
    reusedBytes: local.length + rest.reusedBytes,
  };
}

function plausibleSizes(outline: Buffer): readonly number[] | null {
  try {
    const sizes = sizesIn(outline);
    return sizes.includes(0) || sum(sizes) > maxNetworkBytes ? null : sizes;
  } catch {
    return null;
  }
}

/** Outlines cost 2 % of the bytes and two round trips. After this many pieces without a gain, only samples are tried. */
const maxFutile = 8;

/** Notices files that have nothing in common with their predecessors, such as compressed ones. */
export class Prospects {
  #futile = 0;
  #skipped = 0;

  isWorthTrying(): boolean {
    return this.#futile < maxFutile || ++this.#skipped % maxFutile === 0;
  }

  note({ data, reusedBytes }: Assembled): void {
    this.#futile = data !== null && reusedBytes > data.length / 20 ? 0 : this.#futile + 1;
  }
}
