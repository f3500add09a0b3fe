import './terminal.css';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { type Asked, connect, type RemoteProgram } from './connect.ts';
import { inPieces } from './input.ts';
import { shown } from './screen.ts';

/** The page has only an input line and plain text, so request no colours or cursor movement. */
const terminal = { columns: 100, rows: 30, type: 'dumb' };
/** With this type, libedit and linenoise leave the editing to the kernel, so a tab completes nothing. */
const withoutEditor = { ...terminal, type: 'emacs' };
const interrupt = '\x03';
const endOfInput = '\x04';

interface ShellProps extends Asked {
  readonly title: string;
  /** The program gets each line as it was entered. It must not use a line editor of its own. */
  readonly isLiteral?: boolean;
  /** The program may have to run in another container by then. */
  readonly onAgain?: () => void;
}

/** An interactive program in a container. */
export function Shell({ title, name, host, argv, isLiteral, onAgain }: ShellProps) {
  const [text, setText] = useState('');
  const [ended, setEnded] = useState<string | null>(null);
  const [round, setRound] = useState(0);
  const [line, setLine] = useState('');
  const remote = useRef<RemoteProgram | null>(null);
  const input = useRef<HTMLTextAreaElement>(null);
  const output = useRef<HTMLPreElement>(null);
  useEffect(() => {
    setEnded(null);
    const decoder = new TextDecoder();
    const output = (bytes: Uint8Array): void => {
      const more = decoder.decode(bytes, { stream: true });
      setText((before) => shown(before, more));
    };
    const mine = connect(
      { name, host, argv, terminal: isLiteral ? withoutEditor : terminal },
      { output, ended: (why) => setEnded(why) },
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
    const lines = line.replace(/\n?$/, '\n');
    for (const piece of isLiteral ? inPieces(lines) : [lines]) remote.current?.type(piece);
    setLine('');
  };
  return (
    <section class="terminal" aria-label={title}>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls */}
      <pre ref={output} role="log" aria-label="Output" tabIndex={0}>
        {text}
      </pre>
      {ended === null ? (
        <form onSubmit={enter}>
          {/* A field of one line would join pasted lines, and a comment would then swallow the rest of a statement. */}
          <textarea
            ref={input}
            rows={Math.min(line.split('\n').length, 8)}
            onKeyDown={(event) => event.key === 'Enter' && !event.shiftKey && !event.isComposing && enter(event)}
            aria-label="Input"
            placeholder={`Input for the ${title.toLowerCase()}`}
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
          <button
            type="button"
            class="press"
            onClick={() => {
              onAgain?.();
              setRound(round + 1);
            }}
          >
            Start again
          </button>
        </p>
      )}
    </section>
  );
}
