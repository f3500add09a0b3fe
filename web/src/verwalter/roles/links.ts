export function roleHref(role: string): string {
  return `/role?name=${encodeURIComponent(role)}`;
}
export function logsHref(role: string): string {
  return `/logs?role=${encodeURIComponent(role)}`;
}
export function whyHref(role: string): string {
  return `/why?role=${encodeURIComponent(role)}`;
}
/** The URL of the current page on another agent. */
export function sameOn(addr: string): string {
  return `http://${addr}${location.pathname}${location.search}`;
}
