/** Timing and limits of the links. They suit delays of up to a second in each direction. */
export const linkConfig = {
  beatMs: 5_000,
  /** Three missed beats. */
  silentMs: 15_000,
  /** A message counts only if its sender has heard us within this time, so a link that works one way is down. */
  heardUsMs: 30_000,
  /** Longer than any election. */
  leaderlessMs: 30_000,
  connectMs: 10_000,
  /** Doubles with each failure. A random factor of 0.5 to 1.5 keeps sites from retrying in step. */
  retryMs: { firstMs: 1_000, maxMs: 30_000 },
  /** Longer than the pause between two attempts. */
  incompatibleMs: 75_000,
  reportMs: 5_000,
  /** Changed requests and grants wait for further changes, and have a shorter pause between them. */
  dealMs: { wait: 200, pause: 1_000 },
  /** Traffic between sites may cost money. Counted before compression, for each site. */
  reportBytes: { perSecond: 2 * 1024, saved: 64 * 1024 },
  staleMs: 300_000,
  /** Limits the memory that a site with the key can occupy. */
  maxSites: 64,
  maxConnections: 256,
};

export type LinkConfig = Readonly<typeof linkConfig>;
