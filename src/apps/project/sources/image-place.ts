// In the reference of an image, a path begins with a dot or a slash. So `C:/image.tar` is written as `/C:/image.tar`.

export function placeOf(path: string): string {
  return /^[a-z]:\//i.test(path) ? `/${path}` : path;
}

/** Null: the place has no drive letter. */
export function drivePathOf(place: string): string | null {
  return /^\/[a-z]:\//i.test(place) ? place.slice(1) : null;
}
