import './container-log.css';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { LogLine } from '../../../src/agent/logs/api.ts';
import { Frame } from '../cantal/frame.tsx';
import type { PageProps } from '../lazy-page.tsx';
import { Link } from '../link.tsx';
import { setParams } from '../place.ts';
import { containerMetricsHref } from './address.ts';
import { useLog } from './use-log.ts';

/** Container output: ?name=SANDBOX[/PROCESS[.N]]&host=HOST&q=TEXT. The default is all hosts. */
export function ContainerLogPage({ place }: PageProps) {
  const name = place.params.get('name') ?? '';
  const host = place.params.get('host');
  const search = place.params.get('q') ?? '';
  const { connection, lines, notes, problem } = useLog({ name, host });
  /** The frozen lines while following is paused; null while following. */
  const [held, setHeld] = useState<readonly LogLine[] | null>(null);
  const all = held ?? lines ?? [];
  const shown = all.filter((line) => matches(line, search));
  const sandbox = name.split('/')[0] ?? '';
  return (
    <Frame
      title="Output"
      of={`${name}${host === null ? ', all hosts' : ` on ${host}`}`}
      connection={connection}
      problem={problem}
    >
      <section aria-labelledby="output-title" class="container-log">
        <div class="bar">
          <h2 id="output-title">{name}</h2>
          <p class="muted" role="status">
            {search === '' ? `${all.length} lines` : `${shown.length} of ${all.length} lines`}
          </p>
          <input
            type="search"
            placeholder="Search"
            aria-label="Search in the lines"
            value={search}
            onInput={(event) => setParams({ q: event.currentTarget.value })}
          />
        </div>
        <div class="buttons log-ways">
          <button
            type="button"
            aria-pressed={held === null}
            onClick={() => setHeld(held === null ? (lines ?? []) : null)}
          >
            Follow
          </button>
          {host !== null && <Link href={`/container-log?${new URLSearchParams({ name })}`}>all hosts</Link>}
          {name !== sandbox && (
            <Link href={`/container-log?${new URLSearchParams({ name: sandbox })}`}>all of {sandbox}</Link>
          )}
          <Link href={containerMetricsHref(name, host)}>metrics</Link>
        </div>
        {notes.map((note) => (
          <p key={`${note.host} ${note.text}`} class="log-note">
            {note.host}: {note.text}
          </p>
        ))}
        {lines !== null && <Lines lines={shown} follows={held === null} />}
      </section>
    </Frame>
  );
}

function matches({ host, instance, text }: LogLine, search: string): boolean {
  return `${host} ${instance ?? ''} ${text}`.toLowerCase().includes(search.toLowerCase());
}

/** A scroll position this close to the end counts as the end. */
const nearEndPx = 40;

function Lines({ lines, follows }: { lines: readonly LogLine[]; follows: boolean }) {
  const box = useRef<HTMLElement>(null);
  const atEnd = useRef(true);
  useLayoutEffect(() => {
    const element = box.current;
    if (element !== null && follows && atEnd.current) element.scrollTop = element.scrollHeight;
  }, [lines, follows]);
  if (lines.length === 0) return <p class="muted empty">No lines.</p>;
  return (
    <section
      class="log-lines"
      ref={box}
      // biome-ignore lint/a11y/noNoninteractiveTabindex: scrollable areas must be focusable (WCAG 2.1.1)
      tabIndex={0}
      aria-label="Lines"
      onScroll={({ currentTarget: { scrollHeight, scrollTop, clientHeight } }) => {
        atEnd.current = scrollHeight - scrollTop - clientHeight < nearEndPx;
      }}
    >
      <table>
        <thead>
          <tr>
            <th scope="col">Time</th>
            <th scope="col">Host</th>
            <th scope="col">Instance</th>
            <th scope="col">Text</th>
          </tr>
        </thead>
        <tbody>
          {lines.map(({ time, host, instance, text }, index) => (
            <tr key={`${index}`}>
              <td class="muted">{time === null ? '' : timeOf(time)}</td>
              <td class="muted">{host}</td>
              <td class="muted">{instance ?? ''}</td>
              <td class="text">{plain(text)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}

const clock = new Intl.DateTimeFormat(undefined, {
  hour: '2-digit',
  minute: '2-digit',
  second: '2-digit',
  fractionalSecondDigits: 3,
  hourCycle: 'h23',
});
function timeOf(time: number) {
  return (
    <time dateTime={new Date(time).toISOString()} title={new Date(time).toLocaleString()}>
      {clock.format(time)}
    </time>
  );
}

/** Strips terminal colour sequences. */
function plain(text: string): string {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: they begin such a sequence
  return text.replace(/\x1b\[[\d;?]*[@-~]/g, '');
}
