// How a notification leads to a page of the web UI.
import { type PublishedUi, uiObstacle } from '../../apps/model/published-ui.ts';

export interface Links {
  /** Without a final slash. Null: this agent has no address for others. */
  readonly base: string | null;
  /** False: it is the address of the host that sends, which many people reach only through ssh. */
  readonly isChosen: boolean;
  /** It is the address of `stellwerk ui publish`, which fails with the routers. */
  readonly isPublished?: true;
}

/** Null: the text is not the address of a site. */
export function parseBase(text: string): string | null {
  const isSite = /^https?:\/\/[\w.:[\]-]{1,200}\/?$/.test(text) && URL.canParse(text);
  return isSite ? new URL(text).origin : null;
}

/** `stored` is the shared record, and `addr` the address of this agent in the cluster. */
export function linksOf(stored: string | null, addr: string | null, ui: PublishedUi | null = null): Links {
  const base = stored === null ? null : parseBase(stored);
  if (base === null && ui !== null && uiObstacle(ui) === null)
    return { base: ui.url, isChosen: true, isPublished: true };
  return base === null ? { base: addr && `http://${addr}`, isChosen: false } : { base, isChosen: true };
}

export function linkTo({ base }: Links, page: string | null | undefined): string | null {
  return base === null ? null : base + (page ?? '/');
}

/** The command that opens the page without a direct connection. */
export function uiCommandFor(page: string | null | undefined): string {
  const [, app] = /^\/app\?name=([a-z\d_-]+)$/.exec(page ?? '') ?? [];
  return app !== undefined ? `stellwerk ui ${app}` : !page || page === '/' ? 'stellwerk ui' : `stellwerk ui '${page}'`;
}
