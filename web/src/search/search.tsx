import { useEffect, useRef, useState } from 'preact/hooks';

/** The search field of the side bar. The key / moves the focus to it. The code of the results loads at first use. */
export function Search() {
  const field = useRef<HTMLInputElement>(null);
  const [text, setText] = useState('');
  const [code, setCode] = useState<typeof import('./results.tsx') | null>(null);
  useEffect(() => {
    const focus = (event: KeyboardEvent): void => {
      if (event.key !== '/' || event.ctrlKey || event.metaKey || event.defaultPrevented) return;
      if ((event.target as Element).closest('input, textarea, select')) return;
      event.preventDefault();
      field.current?.focus();
    };
    addEventListener('keydown', focus);
    return () => removeEventListener('keydown', focus);
  }, []);
  const isOpen = text.trim() !== '';
  return (
    <div class="finder">
      <input
        ref={field}
        role="combobox"
        aria-label="Find anything"
        aria-expanded={isOpen}
        aria-controls="found"
        placeholder="Search ( / )"
        autocomplete="off"
        value={text}
        onFocus={async () => setCode(await import('./results.tsx'))}
        onBlur={() => setText('')}
        onInput={(event) => setText(event.currentTarget.value)}
      />
      {isOpen && code !== null && field.current !== null && <code.Results text={text} field={field.current} />}
    </div>
  );
}
