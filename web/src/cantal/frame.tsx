import './cantal.css';
import type { ComponentChildren } from 'preact';
import { WithMarks } from '../charts/chart-marks.tsx';
import type { Connection } from '../client/connection.ts';
import { Mark } from '../common/mark.tsx';
import { usePlace } from '../navigation/place.ts';
import { shownHost } from '../navigation/shown-host.ts';
import { rangeOf } from './range.ts';
import { useStatus } from './status.ts';

interface Props {
  readonly title: string;
  /** Shown next to the title; default: the host. */
  readonly of?: ComponentChildren;
  /** State of the page's stream. Absent for pages that only poll. */
  readonly connection?: Connection | undefined;
  readonly problem?: string | null;
  readonly children: ComponentChildren;
}

/** The common frame of cantal pages: title, host and data freshness. */
export function Frame({ title, of, connection, problem, children }: Props) {
  const { value: status, problem: away } = useStatus();
  const { from } = rangeOf(usePlace().params, { oldest: 0, newest: 0 });
  const said = problem ?? away;
  const live = connection === undefined || connection.kind === 'live';
  return (
    <>
      <header class="top host">
        <div class="brand">
          <h1>{title}</h1>
          <p class="muted">{of ?? status?.hostname ?? shownHost() ?? location.host}</p>
        </div>
        <div class="connection">
          <p role="status">
            <Mark tone={said ? 'bad' : live ? 'good' : 'warn'} />
            <b>{said ? 'trouble' : live ? 'live' : 'connecting'}</b>
          </p>
          {said && <p class="trouble">{said}</p>}
        </div>
      </header>
      <main class={said ? 'stale' : undefined}>
        <WithMarks scope={connection && status && { host: status.hostname }} sinceMs={from}>
          {children}
        </WithMarks>
      </main>
    </>
  );
}
