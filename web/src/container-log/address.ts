/** The page with the log of one container. Other hosts may have containers of the same name. */
export function containerLogHref(name: string, host: string): string {
  return `/container-log?${new URLSearchParams({ name, host })}`;
}

/** Links to the container list, filtered to this container. Each row links to its plots. */
export function containerMetricsHref(name: string, host: string | null): string {
  // lithos names control groups SANDBOX:PROCESS.N.
  const words = [name.replace('/', ':'), ...(host === null ? [] : [host])];
  return `/remote/containers?${new URLSearchParams({ q: words.join(' ') })}`;
}
