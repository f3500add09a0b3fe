/** The refusal of something that hosts of version 0.2.0 lack. */
export function upgradeText(what: string, outdatedHosts: readonly string[]): string {
  return `${what} needs a newer version of Stellwerk on ${outdatedHosts.join(', ')}; upgrade all hosts first`;
}
