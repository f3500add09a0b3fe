import { absolutePath, checked } from './schema.ts';

/** An absolute path without `..`. Repeated and trailing slashes are removed. */
export const plainAbsolutePath = checked(absolutePath, (value) =>
  value.split('/').includes('..') ? { problem: `${value}: .. is refused` } : { value: normalPath(value) },
);

export function normalPath(path: string): string {
  return `/${path
    .split('/')
    .filter((part) => part !== '' && part !== '.')
    .join('/')}`;
}

/** Whether `path` is `top` or below it, comparing whole components. Both must be normalised. */
export function isBelow(path: string, top: string): boolean {
  return top === '/' || path === top || path.startsWith(`${top}/`);
}
