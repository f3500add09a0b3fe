// Prints the output of one run.

import type { JobRunView } from '../../../apps/model/api.ts';
import { runName } from '../../../apps/model/job-view.ts';
import { type LogAnswer, type LogLine, maxLines } from '../../../apps/model/logs.ts';
import { sandboxOf } from '../../../apps/model/names.ts';
import { call } from '../../../client/call.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { writeLogLines } from '../../../terminal/log-lines.ts';
import { printedLines } from '../../cluster/containers/follow-logs.ts';

export type LoggedRun = Pick<JobRunView, 'job' | 'run' | 'host'> & Partial<Pick<JobRunView, 'start'>>;

export interface RunLog {
  /** Prints the lines that it has not printed yet. Returns the notes of the host, and whether older lines were left out. */
  printNew(): Promise<Pick<LogAnswer, 'notes'> & { readonly isCut: boolean }>;
  isEmpty(): boolean;
}

export function runLog(cluster: Cluster, app: string, run: LoggedRun, json: boolean, lines = maxLines): RunLog {
  const printed = printedLines();
  return {
    isEmpty: () => printed.since() === null,
    async printNew() {
      // If the history lacks the number of a run, only its time selects the lines.
      const since = printed.since() ?? (run.run === undefined ? run.start : undefined);
      const limit = printed.since() === null ? lines : maxLines;
      const answer = await call(cluster, 'GET /v1/logs/*name', {
        params: { name: `${sandboxOf(app)}/${runName(run)}` },
        query: { lines: limit, host: run.host, since },
      });
      printed.again();
      const fresh = answer.lines.filter((line) => printed.isNew(line));
      const shown = fresh.filter((line) => !isMark(line)).map((line) => (json ? JSON.stringify(line) : line.text));
      writeLogLines(process.stdout, shown, json);
      return { notes: answer.notes, isCut: fresh.length >= limit };
    },
  };
}

/** lithos puts these around each run. */
function isMark({ text, instance }: LogLine): boolean {
  return text.startsWith('----- ') && instance !== null && text.includes(instance);
}
