import { plotWindowMs } from './plot-data.ts';

const windows = [
  { ms: 600_000, title: '10 min' },
  { ms: plotWindowMs, title: '1 hour' },
] as const;

export function WindowChoice({ windowMs, onChoose }: { windowMs: number; onChoose: (ms: number) => void }) {
  return (
    <div class="choice">
      {windows.map(({ ms, title }) => (
        <button key={ms} type="button" aria-pressed={ms === windowMs} onClick={() => onChoose(ms)}>
          {title}
        </button>
      ))}
    </div>
  );
}
