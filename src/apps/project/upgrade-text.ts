/** The refusal of something that older hosts lack. */
export function upgradeText(what: string, outdatedHosts: readonly string[]): string {
  return `${what} needs a newer version of Stellwerk on ${outdatedHosts.join(', ')}; upgrade all hosts first`;
}
