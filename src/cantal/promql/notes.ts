/** What a result leaves doubtful. Prometheus' API calls them warnings, and infos if they are only hints. */
export interface Notes {
  readonly warnings: ReadonlySet<string>;
  readonly infos: ReadonlySet<string>;
  warn(text: string, place: string): void;
  inform(text: string, place: string): void;
}

/** A mistake in one series may occur in thousands. */
const maxNotes = 10;

export function takeNotes(): Notes {
  const warnings = new Set<string>();
  const infos = new Set<string>();
  const add = (set: Set<string>, text: string): void => {
    if (set.size < maxNotes) set.add(text);
  };
  return {
    warnings,
    infos,
    warn: (text, place) => add(warnings, `PromQL warning: ${text} (${place})`),
    inform: (text, place) => add(infos, `PromQL info: ${text} (${place})`),
  };
}
