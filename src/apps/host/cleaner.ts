import type { TreeClient } from '../../lithos/tree/client.ts';
import type { HostSettings } from '../model/host-settings.ts';
import { sandboxOf } from '../model/names.ts';
import { type AppsState, appsOf } from '../model/state.ts';
import type { HostImages } from './host-images.ts';
import type { KeepFileWriter } from './keep-files.ts';

export interface CleanerOptions {
  /** Throws if lithos is not set up. */
  readonly tree: () => TreeClient;
  readonly writeKeepLists: KeepFileWriter;
  readonly images: Pick<HostImages, 'lists'>;
}

/** Releases the images and volumes that the schedule no longer needs. */
export class Cleaner {
  readonly #options: CleanerOptions;
  readonly wiped: Record<string, number> = {};

  constructor(options: CleanerOptions) {
    this.#options = options;
  }

  /** A leader must have confirmed `state`, because a stored one may be out of date. */
  async pass(state: AppsState, settings: HostSettings): Promise<void> {
    await this.#options.writeKeepLists(settings.state, this.#options.images.lists(state, performance.now()));
    for (const { name, wipe, instances, revision } of appsOf(state)) {
      if (!wipe || Object.keys(instances).length > 0 || this.wiped[name] === revision) continue;
      await this.#options.tree().removeVolumes(sandboxOf(name));
      this.wiped[name] = revision;
    }
  }
}
