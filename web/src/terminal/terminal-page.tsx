import './terminal.css';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { Frame } from '../cantal/frame.tsx';
import type { PageProps } from '../navigation/lazy-page.tsx';
import { Link } from '../navigation/link.tsx';
import { forbidden } from '../session/forbidden.ts';
import { useSession } from '../session/session.ts';
import { connect, type RemoteTerminal } from './connect.ts';
import { shown } from './screen.ts';

/** A shell in a container: ?name=SANDBOX/PROCESS.N&host=HOST */
export function TerminalPage({ place }: PageProps) {
  const name = place.params.get('name') ?? '';
  const host = place.params.get('host') ?? '';
  const app = /^app@([^/]+)\//.exec(name)?.[1];
  const problem = forbidden(useSession().person, app === undefined ? 'admin' : { schedulerRole: app });
  if (name === '' || host === '') {
    return (
      <main class="empty">
        <h1>No container is named</h1>
        <p>
          <Link href="/">To the containers</Link>
        </p>
      </main>
    );
  }
  return (
    <Frame title="Terminal" of={`${name} on ${host}`}>
      {problem === null ? <Shell name={name} host={host} /> : <p class="said">{problem}</p>}
    </Frame>
  );
}

interface ShellProps {
  readonly name: string;
  readonly host: string;
}

const interrupt = '\x03';
const endOfInput = '\x04';

function Shell({ name, host }: ShellProps) {
  const [text, setText] = useState('');
  const [ended, setEnded] = useState<string | null>(null);
  const [round, setRound] = useState(0);
  const [line, setLine] = useState('');
  const remote = useRef<RemoteTerminal | null>(null);
  const input = useRef<HTMLInputElement>(null);
  const output = useRef<HTMLPreElement>(null);
  useEffect(() => {
    setEnded(null);
    const mine = connect(
      { name, host, argv: ['sh'] },
      { output: (more) => setText((before) => shown(before, more)), ended: setEnded },
    );
    remote.current = mine;
    return () => mine.close();
  }, [name, host, round]);
  // A focus that came while somebody types would run the rest of the line as a command.
  const focus = (): void => input.current?.focus();
  useLayoutEffect(focus, [ended]);
  // The router's effect moves the focus to the page, so this takes it back afterwards.
  useEffect(() => queueMicrotask(focus), []);
  useLayoutEffect(() => output.current?.scrollTo(0, output.current.scrollHeight), [text]);

  const enter = (event: Event): void => {
    event.preventDefault();
    remote.current?.type(`${line}\n`);
    setLine('');
  };
  return (
    <section class="terminal" aria-label="Shell">
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls */}
      <pre ref={output} role="log" aria-label="Output" tabIndex={0}>
        {text}
      </pre>
      {ended === null ? (
        <form onSubmit={enter}>
          <input
            ref={input}
            type="text"
            aria-label="Input"
            placeholder="Input for the shell"
            autocomplete="off"
            autocapitalize="off"
            spellcheck={false}
            value={line}
            onInput={(event) => setLine(event.currentTarget.value)}
          />
          <button type="submit" class="press primary">
            Enter
          </button>
          <button type="button" class="press" onClick={() => remote.current?.type(interrupt)}>
            Ctrl-C
          </button>
          <button type="button" class="press" onClick={() => remote.current?.type(endOfInput)}>
            Ctrl-D
          </button>
        </form>
      ) : (
        <p class="ended" role="status">
          {ended}{' '}
          <button type="button" class="press" onClick={() => setRound(round + 1)}>
            Start again
          </button>
        </p>
      )}
    </section>
  );
}
