import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';

/** Renders its content only while open, so that hidden JSON is not serialised every 2 s. */
export function Foldable({ summary, children }: { summary: string; children: () => ComponentChildren }) {
  const [open, setOpen] = useState(false);
  return (
    <details open={open} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>{summary}</summary>
      {open && children()}
    </details>
  );
}
