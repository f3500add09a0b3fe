import { existsSync } from 'node:fs';
import type { HostSettings } from '../../apps/model/host-settings.ts';
import { appOfSandbox } from '../../apps/model/names.ts';
import { requestLogOf } from '../../apps/router/layout.ts';
import { loadMaster } from '../../lithos/config/master.ts';
import { instanceLogOf, sharedLogOf } from '../../lithos/logs/instance-log.ts';
import { instanceLogs } from '../../lithos/logs/limit-logs.ts';
import type { TreeStatus } from '../../lithos/tree/status.ts';
import { inOrder, parseLine, timeOf } from './line.ts';
import { lastLines, nextLines, type ReadLines } from './log-file.ts';
import type { OwnAnswer, OwnQuestion } from './messages.ts';
import { isMeant } from './name.ts';
import { requestLines } from './requests.ts';

export type OwnLogs = (question: OwnQuestion) => Promise<OwnAnswer>;

const shared = '';
/**
 * Each run of a job leaves a log, and the places of all would not fit into a request. So a log of an app loses its place
 * after this time without a line. If it grows again, the lines of the same period are the new ones.
 */
const dormantMs = 10 * 60_000;
/** Modification times come from a coarser clock than the times of lines. */
const fileClockMs = 1_000;

/** Reads the logs of this host's containers as their knots write them. */
export function ownLogs(
  masterFile: string,
  treeStatus: () => Promise<TreeStatus>,
  settings: () => HostSettings | null = () => null,
): OwnLogs {
  let folder: string | null = null;
  return async (question) => {
    const { name, after } = question;
    const app = appOfSandbox(name.sandbox);
    if (app !== null && name.requests) {
      const host = settings();
      return host === null
        ? nothing
        : { ...(await requestLines(requestLogOf(host, app), question)), notes: [], others: null };
    }
    if (folder === null) {
      const loaded = loadMaster(masterFile);
      // A host without containers has none of this name.
      if (loaded.kind === 'refused') return nothing;
      folder = loaded.master.stdioLogDir;
    }
    const stdioLogDir = folder;
    const files = instanceLogs(stdioLogDir, [name.sandbox]);
    const recently = Date.now() - dormantMs;
    const dormant = new Set(files.filter((log) => app !== null && log.modifiedMs < recently).map((log) => log.name));
    const stored = files.map((log) => log.name).filter((each) => after === null || each in after || !dormant.has(each));
    // Following a log polls often, so query the tree only for containers without a log of their own.
    const needsTree = app === null && (after === null || after[shared] !== undefined);
    const running = needsTree
      ? await treeStatus().then(
          ({ containers }) => containers.map((each) => each.name),
          () => [],
        )
      : [];
    const meant = [...new Set([...stored, ...running])].filter((each) => isMeant(name, each)).sort();
    // The instances of an app come and go, so it is no error that there are none.
    if (meant.length === 0 && app === null) {
      const all = after === null ? [...instanceLogs(stdioLogDir).map((log) => log.name), ...running] : [];
      return { ...nothing, others: [...new Set(all)].sort() };
    }

    const own = meant.filter((each) => stored.includes(each));
    // Knots outlive upgrades, and one may have run since before instances got their own logs.
    const without = meant.filter((each) => !stored.includes(each));
    const sharedPath = sharedLogOf(stdioLogDir, name.sandbox);
    const needsShared = without.length > 0 && (own.length === 0 || after?.[shared] !== undefined);
    const notes: string[] = [];
    if (without.length > 0 && after === null && existsSync(sharedPath)) {
      notes.push(
        `${without.join(', ')}: the lines are only in ${sharedPath}, which has no names of instances, until the next start`,
      );
    }
    const read = async (instance: string, path: string): Promise<readonly [string, ReadLines]> => {
      try {
        const place = after?.[instance] ?? null;
        if (after !== null && (place !== null || app === null)) return [instance, await nextLines(path, place)];
        const { lines, follow } = question;
        const since = after === null ? question.since : recently + fileClockMs;
        const isTooOld = (line: string): boolean => since !== null && (timeOf(line) ?? since) < since;
        return [instance, await lastLines(path, { lines, isTooOld, unfinished: !follow })];
      } catch (error) {
        const { code, path: file = path, message } = error as NodeJS.ErrnoException;
        notes.push(code === 'EACCES' ? `the agent’s user may not read ${file}` : message);
        return [instance, { lines: [], place: after?.[instance] ?? null }];
      }
    };
    const answers = await Promise.all([
      ...own.map((each) => read(each, instanceLogOf(stdioLogDir, each) ?? '')),
      ...(needsShared ? [read(shared, sharedPath)] : []),
    ]);
    const lines = inOrder(
      answers.map(([instance, { lines }]) =>
        lines.map((line) => parseLine(instance === shared ? null : instance, line)),
      ),
    );
    return {
      lines: after === null ? lines.slice(Math.max(0, lines.length - question.lines)) : lines,
      places: Object.fromEntries(
        answers.flatMap(([instance, { place, lines: got }]) => {
          const isOver = dormant.has(instance) && (after === null || got.length === 0);
          return place === null || isOver ? [] : [[instance, place]];
        }),
      ),
      notes: after === null ? notes : [],
      others: null,
    };
  };
}

const nothing: OwnAnswer = { lines: [], places: {}, notes: [], others: [] };
