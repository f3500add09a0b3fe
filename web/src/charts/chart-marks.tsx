import { type ComponentChildren, createContext } from 'preact';
import { useContext, useEffect, useState } from 'preact/hooks';
import type { Range } from '../cantal/range.ts';
import { useServes } from '../client/served.ts';
import type { Scope } from '../events/address.ts';
import { type EventMark, useEventMarks } from '../events/marks.ts';

const none: readonly EventMark[] = [];
const MarksContext = createContext(none);

interface Props {
  readonly scope: Scope | null | undefined;
  readonly sinceMs: number;
  readonly children: ComponentChildren;
}

/** The charts within it mark the events of the scope. An agent that only monitors has none. */
export function WithMarks({ scope, sinceMs, children }: Props) {
  const [marks, setMarks] = useState(none);
  const isServed = useServes('/v1/events');
  return (
    <MarksContext.Provider value={marks}>
      {isServed && scope && <Loader scope={scope} sinceMs={sinceMs} onMarks={setMarks} />}
      {children}
    </MarksContext.Provider>
  );
}

/** Beside the charts and not around them, so that they stay when it appears. */
function Loader(props: { scope: Scope; sinceMs: number; onMarks: (marks: readonly EventMark[]) => void }) {
  const marks = useEventMarks(props.scope, props.sinceMs);
  useEffect(() => props.onMarks(marks), [marks]);
  return null;
}

export function useMarks(): readonly EventMark[] {
  return useContext(MarksContext);
}

export function marksIn(marks: readonly EventMark[], { from, to }: Range): readonly EventMark[] {
  return marks.filter(({ at }) => at >= from && at <= to);
}

/** The event that a pointer at that time means, if any. */
export function markNear(marks: readonly EventMark[], range: Range, at: number): EventMark | undefined {
  const distance = (mark: EventMark) => Math.abs(mark.at - at);
  const near = marksIn(marks, range).filter((mark) => distance(mark) < (range.to - range.from) / 80);
  return near.sort((a, b) => distance(a) - distance(b))[0];
}
