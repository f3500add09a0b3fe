import type { AppView } from '../../../src/apps/model/api.ts';
import type { Problem } from '../client/api.ts';
import { formatAge, formatDuration } from '../common/format.ts';
import { Mark } from '../common/mark.tsx';
import { stateOf } from './words.ts';

/** The state, release and addresses of an app. */
export function Headline({ app, problems, now }: { app: AppView; problems: readonly Problem[]; now: number }) {
  const { tone, text } = stateOf(app, problems);
  return (
    <p class="app-headline">
      <b>
        <Mark tone={tone} />
        {text}
      </b>
      {app.release !== null && (
        <span>
          r{app.release} <span class="muted">for {formatAge(app.since, now)}</span>
        </span>
      )}
      {app.expiresAt !== undefined && (
        <span class="muted">expires with its volumes in {formatDuration(Math.max(0, app.expiresAt - now))}</span>
      )}
      {app.urls.map((url) =>
        // A wildcard is not an address that a browser can open.
        /^https?:\/\/[^*]+$/.test(url) ? (
          <a key={url} href={url} target="_blank" rel="noreferrer">
            {url}
          </a>
        ) : (
          <span key={url}>{url}</span>
        ),
      )}
    </p>
  );
}

export function Warnings({ app }: { app: AppView }) {
  if (app.warnings.length === 0) return null;
  return (
    <ul class="notes" aria-label="Warnings">
      {app.warnings.map((warning) => (
        <li key={warning} class="lines">
          <Mark tone="warn" />
          {warning}
        </li>
      ))}
    </ul>
  );
}
