export function appHref(name: string): string {
  return `/app?name=${encodeURIComponent(name)}`;
}
