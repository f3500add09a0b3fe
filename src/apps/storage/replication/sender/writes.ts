// Listens to the keeper for writes. If that fails, the regular passes still find each change.
import type { Readable } from 'node:stream';
import { type Keeper, KeeperError, type KeeperList } from '../../model/keeper-api.ts';
import type { Order } from '../orders.ts';

export class Writes {
  readonly #keeper: Pick<Keeper, 'watch'>;
  readonly #onWritten: (volumes: readonly string[]) => void;
  /** `key` changes if a volume gets another folder, or its log another place. */
  #watch: { readonly key: string; stream?: Readable } | undefined;

  constructor(keeper: Pick<Keeper, 'watch'>, onWritten: (volumes: readonly string[]) => void) {
    this.#keeper = keeper;
    this.#onWritten = onWritten;
  }

  follow(orders: readonly Order[], list: KeeperList): void {
    const prompt = orders.flatMap(({ volumes }) => volumes.flatMap(({ volume, isPrompt }) => (isPrompt ? volume : [])));
    const liveOf = (volume: string) => list.volumes[volume]?.live;
    const volumes = [...new Set(prompt)].filter((volume) => liveOf(volume)?.obstacle === null);
    const key = JSON.stringify(volumes.map((volume) => [volume, liveOf(volume)?.identity, liveOf(volume)?.log?.place]));
    if (key === this.#watch?.key) return;
    this.stop();
    if (volumes.length > 0) void this.#listen(key, volumes);
  }

  stop(): void {
    this.#watch?.stream?.destroy();
    this.#watch = undefined;
  }

  async #listen(key: string, volumes: readonly string[]): Promise<void> {
    const watch: { readonly key: string; stream?: Readable } = { key };
    this.#watch = watch;
    try {
      watch.stream = await this.#keeper.watch(volumes);
      if (this.#watch !== watch) return void watch.stream.destroy();
      let rest = '';
      for await (const chunk of watch.stream) {
        const lines = `${rest}${chunk}`.split('\n');
        rest = lines.pop() ?? '';
        this.#onWritten(lines);
      }
    } catch (error) {
      // Asking again in each pass would only be work for an idle host.
      if (error instanceof KeeperError && error.code === 'unsupported') return;
    }
    if (this.#watch === watch) this.#watch = undefined;
  }
}
