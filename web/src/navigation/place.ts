import { useEffect, useState } from 'preact/hooks';
import { pageHref, shownHost, splitPath } from './shown-host.ts';

/** The current location. All view state is in the URL, so it can be linked to. */
export interface Place {
  readonly path: string;
  readonly params: URLSearchParams;
}

function here(): Place {
  return { path: splitPath(location.pathname).path, params: new URLSearchParams(location.search) };
}
const changed = 'stellwerk-place';

export function usePlace(): Place {
  const [place, setPlace] = useState(here);
  useEffect(() => {
    const follow = () => setPlace(here());
    addEventListener('popstate', follow);
    addEventListener(changed, follow);
    return () => {
      removeEventListener('popstate', follow);
      removeEventListener(changed, follow);
    };
  }, []);
  return place;
}

export function go(href: string): void {
  const target = pageHref(href);
  if (splitPath(target).host !== shownHost()) {
    location.assign(target);
    return;
  }
  history.pushState(null, '', target);
  dispatchEvent(new Event(changed));
}

/** Like `go`, but replaces the current history entry. */
export function replace(href: string): void {
  history.replaceState(null, '', pageHref(href));
  dispatchEvent(new Event(changed));
}

/** Null removes a parameter. Replaces the history entry, so that typing does not fill the history. */
export function setParams(changes: Readonly<Record<string, string | null>>): void {
  const params = new URLSearchParams(location.search);
  for (const [name, value] of Object.entries(changes)) {
    if (value === null || value === '') params.delete(name);
    else params.set(name, value);
  }
  const query = params.toString();
  replace(location.pathname + (query === '' ? '' : `?${query}`));
}
