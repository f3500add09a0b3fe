import type { ComponentChildren } from 'preact';
import { withMoment } from '../cantal/moment.ts';
import { go } from './place.ts';
import { pageHref } from './shown-host.ts';

interface Props {
  readonly href: string;
  readonly current?: boolean;
  /** Marks the selected link in a group of alternatives. */
  readonly chosen?: boolean;
  readonly class?: string;
  readonly children: ComponentChildren;
}

/** Client-side navigation. With a modifier key or the middle button, it acts as an ordinary link. */
export function Link({ href, current, chosen, class: style, children }: Props) {
  return (
    <a
      href={pageHref(withMoment(href))}
      class={style}
      aria-current={current ? 'page' : chosen ? 'true' : undefined}
      onClick={(event) => {
        if (event.defaultPrevented || event.button !== 0 || event.metaKey || event.ctrlKey || event.shiftKey) return;
        event.preventDefault();
        go(withMoment(href));
      }}
    >
      {children}
    </a>
  );
}
