// Decides when a router begins to take part in the floating addresses. One that does not hear the holder would take the
// address too, and call the hook. A router that takes part is never tested again, so no test interrupts an address.
import type { FloatingObstacle, FloatingStatus } from '../../../lithos/floating/api.ts';
import type { Observed, RouterHost } from '../routers.ts';
import { type AskProbe, blockedBetween, blockedText } from '../vrrp-paths.ts';

export interface EntryOptions {
  readonly own: RouterHost;
  /** Of its tree. */
  readonly status: FloatingStatus;
  readonly others: () => Promise<readonly Observed[]>;
  /** This host was a router before there was an address, so the others know it. */
  readonly isKnown: boolean;
  readonly ask: AskProbe;
}

/** `obstacle` is null if the tree reports the reason itself. */
export type Entry =
  { readonly mayEnter: true } | { readonly mayEnter: false; readonly obstacle: FloatingObstacle | null };

export async function entryOf({ own, status, others, isKnown, ask }: EntryOptions): Promise<Entry> {
  if (status.hasTable) return { mayEnter: true };
  // The test must follow the installation of keepalived, because the tree starts it as soon as it exists.
  if (status.obstacle !== null) return { mayEnter: false, obstacle: null };
  const observed = await others();
  const unaware = isKnown ? [] : observed.filter(({ report, readiness }) => !report?.floating && readiness !== 'down');
  if (unaware.length > 0) {
    const names = unaware.map(({ hostname }) => hostname).join(', ');
    return held(
      'unannounced',
      `the agent or the supervisor of ${names} does not answer, so it may not know this router`,
    );
  }
  const tests = observed.filter((each) => precedes(each, own)).map((each) => blockedBetween(ask, each, own));
  const blocked = (await Promise.all(tests)).filter((path) => path !== null);
  return blocked.length === 0 ? { mayEnter: true } : held('no-vrrp', blockedText(blocked));
}

/** Of two routers that cannot hear each other, the one that takes part continues. Otherwise the lower id enters. */
function precedes({ id, report }: Observed, own: RouterHost): boolean {
  const floating = report?.floating;
  if (!floating || (floating.obstacle !== null && floating.obstacle.cause === undefined)) return false;
  return floating.hasTable || id < own.id;
}

function held(cause: NonNullable<FloatingObstacle['cause']>, text: string): Entry {
  return { mayEnter: false, obstacle: { kind: 'no-interface', cause, text } };
}
