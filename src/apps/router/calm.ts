// Each test for a file costs nginx a system call. So a server of nginx first looks for a single mark, which says that none
// of its apps is paused or sampled and that no connections are being closed. Without the mark it makes all tests.
import { existsSync, symlinkSync, writeFileSync } from 'node:fs';
import { hashJson } from '../../base/canonical-json.ts';
import { removeFile } from '../../base/replace-file.ts';
import type { HostSettings } from '../model/host-settings.ts';
import { routerPath } from './layout.ts';
import type { Location, Server } from './routing.ts';
import { isSampleFileOf } from './samples.ts';

type Folders = Pick<HostSettings, 'state'>;

/** It names apps and doors instead of the domain, because nginx may still run an earlier configuration. */
export function calmMarkOf(locations: readonly Pick<Location, 'app' | 'door'>[]): string {
  return hashJson(locations.map(({ app, door }) => [app, door])).slice(0, 16);
}

export function calmMarks(
  servers: readonly Pick<Server, 'locations'>[],
  pausedApps: readonly string[],
  sampleFiles: readonly string[],
): readonly string[] {
  const isCalm = ({ app, door }: Location): boolean =>
    !pausedApps.includes(app) && !sampleFiles.some((file) => door !== null && isSampleFileOf(door, file));
  return servers.flatMap(({ locations }) => (locations.every(isCalm) ? calmMarkOf(locations) : []));
}

/** From now on, each answer ends its connection. nginx finds the marks through a link, so its removal hides them all. */
export function beginClosing(settings: Folders): void {
  removeFile(routerPath(settings, 'open'));
  writeFileSync(routerPath(settings, 'closing'), '');
}

export function endClosing(settings: Folders): void {
  const link = routerPath(settings, 'open');
  removeFile(routerPath(settings, 'closing'));
  try {
    if (!existsSync(link)) symlinkSync('calm', link);
  } catch {
    // The disk may be full. Without the link, requests are only slower.
  }
}
