// Backups contain releases, but no images. So a cluster can have a release that it cannot start.

/** The paths of the placed images, by the name of each living host. */
export type PlacedImages = Readonly<Record<string, readonly string[]>>;

export function imagePath(app: string, id: string): string {
  return `/apps/${app}/${id}`;
}

export function releasePath(app: string, id: string): string {
  return `/releases/${app}/${id}`;
}

/** Those of `paths` that no living host has. */
export function missingImages(paths: readonly string[], placed: PlacedImages): readonly string[] {
  return paths.filter((path) => !Object.values(placed).some((own) => own.includes(path)));
}
