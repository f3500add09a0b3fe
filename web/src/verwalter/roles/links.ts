export function roleHref(role: string): string {
  return `/role?name=${encodeURIComponent(role)}`;
}
export function logsHref(role: string): string {
  return `/logs?role=${encodeURIComponent(role)}`;
}
export function whyHref(role: string): string {
  return `/why?role=${encodeURIComponent(role)}`;
}
