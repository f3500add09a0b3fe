export type Tone = 'good' | 'warn' | 'bad' | 'idle';

// Shapes differ too, for users who cannot distinguish the colours.
const shapes: Readonly<Record<Tone, string>> = { good: '●', warn: '▲', bad: '✕', idle: '○' };

/** Decorative only. The adjacent text carries the meaning. */
export function Mark({ tone }: { tone: Tone }) {
  return (
    <span class={`mark ${tone}`} aria-hidden="true">
      {shapes[tone]}
    </span>
  );
}
