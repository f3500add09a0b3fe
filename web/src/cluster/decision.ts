import { asList, asRecord, asText, member } from '../client/json.ts';

/** A readable summary of a schedule's data. */
export interface Decision {
  readonly changes: readonly string[];
  readonly notes: readonly Note[];
  readonly reasons: readonly Placement[];
}

export interface Note {
  readonly level: 'error' | 'warning';
  /** "role on node" or "" */
  readonly where: string;
  readonly text: string;
}

export interface Placement {
  readonly role: string;
  readonly node: string;
  readonly reasons: readonly string[];
}

export function readDecision(data: unknown): Decision {
  return {
    changes: asList(member(data, 'changes')).map(asText).filter(isText),
    notes: [...readNotes(member(data, 'errors'), 'error'), ...readNotes(member(data, 'warnings'), 'warning')],
    reasons: readReasons(member(data, 'explain')),
  };
}

function isText(value: string | null): value is string {
  return value !== null;
}

function readNotes(list: unknown, level: Note['level']): Note[] {
  return asList(list).flatMap((entry) => {
    const text = asText(entry) ?? asText(member(entry, 'text'));
    if (text === null) return [];
    const where = [asText(member(entry, 'role')), asText(member(entry, 'node'))].filter(isText).join(' on ');
    return [{ level, where, text }];
  });
}

function readReasons(explain: unknown): Placement[] {
  return Object.entries(asRecord(explain)).flatMap(([role, nodes]) =>
    Object.entries(asRecord(nodes)).flatMap(([node, entry]) => {
      const reasons = asList(member(entry, 'reasons')).map(asText).filter(isText);
      return reasons.length === 0 ? [] : [{ role, node, reasons }];
    }),
  );
}
