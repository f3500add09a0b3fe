import { Report, type ReportSink } from '../../../apps/deployment/report.ts';
import { askLine, canAsk, confirm } from '../../../terminal/ask.ts';
import { plain, plainText } from '../../../terminal/plain.ts';
import { progressLine } from '../../../terminal/progress-line.ts';

/** Its first step begins with the process. */
export function terminalReport(isJson: boolean): Report {
  const progress = progressLine(process.stdout, !isJson);
  const sink: ReportSink = {
    write(event, lines, isAside) {
      progress.clear();
      if (isJson) process.stdout.write(`${JSON.stringify(event)}\n`);
      else (isAside ? process.stderr : process.stdout).write(plainText(lines));
    },
    ...(progress.isLive && { redraw: (line) => progress.show(plain(line)) }),
    ...(canAsk() && { prompter: { confirm, line: (question) => askLine(question, true) } }),
  };
  return new Report(sink, 0);
}
