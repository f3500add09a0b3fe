// The tables that `npm run generate` writes into the manual.

import { formatDuration } from '../../../base/durations.ts';
import { markdownTable } from '../../../base/markdown-table.ts';
import type { Declaration } from '../model/declaration.ts';
import { causesOf, problemKinds } from './all.ts';
import { ruleCauses } from './monitoring.ts';

/** For docs/reference/problems.md. */
export function problemTables(): Readonly<Record<string, string>> {
  const rows = Object.entries(problemKinds).map(([kind, declaration]) => rowOf(kind, declaration));
  const ofRules = ['name of a rule', 'as configured', 'as configured', 'an [alert rule](alerts.md#rules) fires'];
  return { problems: markdownTable(['kind', 'severity', 'after', 'reported when'], [...rows, ofRules]) };
}

/** For docs/reference/alerts.md. */
export function causeTables(): Readonly<Record<string, string>> {
  const ranked = [...Object.keys(problemKinds), ...ruleCauses.keys()].flatMap((kind) => {
    const rank = causesOf(kind).appFailureRank;
    return rank === undefined ? [] : [{ kind, rank }];
  });
  const lines = ranked.sort((a, b) => a.rank - b.rank).map(({ kind }, index) => `${index + 1}. \`${kind}\``);
  return { 'failures of an app': lines.join('\n') };
}

function rowOf(kind: string, { severity, afterMs = 0, except, manual }: Declaration<never>): readonly string[] {
  return [
    `\`${kind}\``,
    except?.severity === undefined ? severity : `${severity}; ${except.severity} ${except.manual}`,
    except?.afterMs === undefined
      ? delayText(afterMs)
      : `${delayText(afterMs)}; ${delayText(except.afterMs)} ${except.manual}`,
    manual,
  ];
}

function delayText(ms: number): string {
  return ms === 0 ? 'at once' : formatDuration(ms);
}
