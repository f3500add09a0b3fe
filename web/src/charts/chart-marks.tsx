import { type ComponentChildren, createContext } from 'preact';
import { useContext, useEffect, useState } from 'preact/hooks';
import { useServes } from '../client/served.ts';
import type { Scope } from '../events/address.ts';
import { useEventMarks } from '../events/marks.ts';
import type { EventMark } from './merged-marks.ts';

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
  const isServed = useServes('GET /v1/events');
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
