/** Paths of images have the form /SHARE/NAME…. Names do not start with a dot, so they never collide with `.sync`. */

const pattern = /^(?:\/\w[\w.+@=~,-]{0,199}){1,17}$/;

export const pathRule =
  'expected /SHARE/NAME with names of letters, digits and _ . + @ = ~ , - that start with a letter, a digit or _';

export function isImagePath(path: unknown): path is string {
  return typeof path === 'string' && path.length <= 1_000 && pattern.test(path);
}

export function shareOf(path: string): string {
  return path.split('/')[1] ?? '';
}

/** The names below the share. */
export function namesOf(path: string): readonly string[] {
  return path.split('/').slice(2);
}
