// The text that ends a soak.
import { apps, type Finding, type History, lengthOf, pairedApp, seconds } from './history.ts';
import { failuresOf, outagesOf } from './judge.ts';

/** soak.log has the rest. */
const mostLines = 12;

export function summaryOf(history: History, copies: number): readonly string[] {
  const { steps, requests, followed, losses, replacements } = history;
  const asked = ([...apps, pairedApp] as const).filter((app) => requests.some((each) => each.app === app));
  const ofApps = asked.map((app) => {
    const failed = failuresOf(history, app);
    const longest = seconds(Math.max(0, ...outagesOf(failed).map(lengthOf)));
    return `  ${app}: ${failed.length} of ${requests.filter((each) => each.app === app).length} requests failed, for at most ${longest}`;
  });
  const counts = `${followed.length} advised commands, ${losses.length} reported losses, ${copies} copies checked`;
  return [`${steps.length} steps, ${counts}, ${replacements.length} slow or failing instances replaced`, ...ofApps];
}

/** Lists the findings below their steps, with the faults and what `status` said. `startMs` is since the epoch. */
export function findingLines(history: History, findings: readonly Finding[], startMs: number): readonly string[] {
  const stepAt = (atMs: number) => history.steps.findLast(({ fromMs }) => fromMs <= atMs);
  return [...new Set(findings.map(({ atMs }) => stepAt(atMs)))].flatMap((step) => [
    step?.title ?? 'the start',
    ...history.faults
      .filter(({ fromMs }) => stepAt(fromMs) === step)
      .map(({ kind, host, peer, fromMs, toMs }) => {
        const place = peer === host ? host : `${host}, from ${peer},`;
        return `  ${kind} on ${place} from ${seconds(fromMs)} to ${seconds(toMs)}`;
      }),
    ...history.followed
      .filter(({ atMs, command }) => stepAt(atMs) === step && !/^(journalctl|stellwerk (status|logs))/.test(command))
      .map(({ atMs, kind, command }) => `  at ${seconds(atMs)}, as advised for ${kind}: ${command}`),
    ...findings
      .filter(({ atMs }) => stepAt(atMs) === step)
      .flatMap(({ rule, atMs, text }) => {
        const [first, ...rest] = text.trim().split('\n');
        const time = new Date(startMs + atMs).toISOString().slice(11, 19);
        return [
          `  [${rule}] ${seconds(atMs)} (${time} UTC): ${first}`,
          ...rest.slice(-mostLines).map((line) => `      ${line}`),
        ];
      }),
  ]);
}
