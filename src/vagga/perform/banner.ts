/** Keys of every command. */
interface Banner {
  readonly banner: string | null;
  /** Seconds. */
  readonly bannerDelay: number;
}

/**
 * Prints the banner, immediately or after its delay. The delay keeps it from getting lost in the command's startup
 * output. Returns a function that cancels a pending banner.
 */
export function showBanner({ banner, bannerDelay }: Banner, tell: (message: string) => void): () => void {
  if (banner === null) return () => {};
  const text = banner.trimEnd();
  if (bannerDelay === 0) {
    tell(text);
    return () => {};
  }
  const timer = setTimeout(() => tell(text), bannerDelay * 1000);
  return () => clearTimeout(timer);
}
