/** Where the pages about a role are. */
export function roleHref(role: string): string {
  return `/role?name=${encodeURIComponent(role)}`;
}
export function logsHref(role: string): string {
  return `/logs?role=${encodeURIComponent(role)}`;
}
export function whyHref(role: string): string {
  return `/why?role=${encodeURIComponent(role)}`;
}
/** The same page there. */
export function sameOn(addr: string): string {
  return `http://${addr}${location.pathname}${location.search}`;
}
