// The web UI and the commands import this file too.

export const linkMs = { usual: 10 * 60_000, min: 1_000, max: 86_400_000 } as const;

export interface SessionView {
  readonly name: string;
  readonly id: string;
  readonly sinceMs: number;
  /** The last renewal. The last request may be later, by an hour at the published address and by five minutes elsewhere. */
  readonly usedMs: number;
  readonly address: string;
  /** Such as "Firefox on Android", by its own account. */
  readonly browser: string;
  readonly isPublished: boolean;
  /** The request came with this session. */
  readonly isCurrent: boolean;
}

export interface SessionsView {
  readonly sessions: readonly SessionView[];
}

export interface EndedView {
  readonly name: string;
  readonly count: number;
  /** The hosts that did not answer. */
  readonly untold: readonly string[];
}

export interface LinkView {
  readonly name: string;
  readonly url: string;
  readonly expiresMs: number;
}

/** Where the ended sessions still work. */
export function endingDoubts({ untold }: EndedView): readonly string[] {
  return untold.map(
    (host) => `${host} has not confirmed the change. The sessions end there when it reaches the other hosts.`,
  );
}

/** The parts of the code in a login link: a tag of the host that keeps it, and the person. */
export function readCode(code: string): { readonly hostTag: string; readonly name: string } | null {
  const [, hostTag, name] = /^([0-9a-f]{8})~([\w.@-]{1,64})~[0-9a-f]{32}$/.exec(code) ?? [];
  return hostTag === undefined || name === undefined ? null : { hostTag, name };
}
