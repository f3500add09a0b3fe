import { Command } from 'commander';
import { withNotes } from '../../../base/command-notes.ts';
import { timeText } from '../../../base/time-text.ts';
import { exitStatus } from '../../../cli/apps/commands.ts';
import { terminalReport } from '../../../cli/apps/deploy/terminal-report.ts';
import { noun } from '../../../cli/program/noun.ts';
import { type RemoteOptions, withRemoteOptions } from '../../../cli/remote/options.ts';
import { onCluster, type Session } from '../../../cli/remote/session.ts';
import { call } from '../../../client/call.ts';
import { exits } from '../../../client/exits.ts';
import { aligned } from '../../../terminal/table.ts';
import { type BuildSummary, type BuildsView, buildStateOf } from '../api.ts';
import { cancelBuild, followBuild } from '../client.ts';
import { sourceText, timeTakenText } from '../text.ts';

const subject = 'the id of a build, or an app for its latest build (default: the app of the project folder)';

export function buildsCommand(): Command {
  const listing = withRemoteOptions(new Command('list'))
    .description('List the running and the recent builds')
    .argument('[app]', 'only those of this app and its stages (default: the app of the project folder, or all)')
    .option('--all', 'those of all apps, also in a project folder', false)
    .action((app: string | undefined, options: RemoteOptions & { readonly all: boolean }) =>
      onCluster('builds list', options, async (session) => list(session, await session.appOrAll(app, options.all))),
    );
  const logs = withRemoteOptions(new Command('logs'))
    .description('Print the log of a build, and wait for its end')
    .argument('[build]', subject)
    .action((name: string | undefined, options: RemoteOptions) =>
      onCluster('builds logs', options, async (session) =>
        followBuild(session.cluster, await named(session, name), terminalReport(options.json).relay()),
      ),
    );
  const cancelling = withRemoteOptions(new Command('cancel'))
    .description('End a build that runs or waits')
    .argument('[build]', subject.replace('latest', 'oldest unfinished'))
    .action((name: string | undefined, options: RemoteOptions) =>
      onCluster('builds cancel', options, async (session) => cancel(session, await named(session, name, true))),
    );
  const command = noun('builds', "List, follow and cancel the builds of the cluster's builder", [
    withNotes(listing, { exitStatus: exitStatus('success', 'a host has not answered, so its builds are missing') }),
    withNotes(logs, {
      text: ['The exit status is that of its deployment. Ctrl-C does not end the build.'],
      exitStatus: exitStatus('the deployment has succeeded', 'it is done only in part'),
    }),
    withNotes(cancelling, {
      text: ['If the cluster has already accepted its release, that update continues.'],
      exitStatus: exitStatus('it is cancelled', 'it has ended in another way'),
    }),
  ]);
  return withNotes(command, {
    text: [
      'A build comes from "stellwerk deploy --builder cluster", from git push or from a webhook. Its host keeps the log.',
    ],
    examples: [['stellwerk builds logs shop', 'Print the log of the latest build of shop.']],
  });
}

async function buildsOf({ cluster }: Session, app: string | null): Promise<BuildsView> {
  return call(cluster, 'GET /v1/builds', { query: { app: app ?? undefined } });
}

function silentLines({ silent }: BuildsView): readonly string[] {
  return silent.length === 0 ? [] : [`No answer from ${silent.join(', ')}, whose builds are missing.`];
}

async function list(session: Session, app: string | null): Promise<number> {
  const view = await buildsOf(session, app);
  const rows = view.builds.map((each) => [
    ...[each.id, each.app, sourceText(each), each.by, each.host, timeText(each.queuedMs)],
    ...[timeTakenText(each, Date.now()), buildStateOf(each)],
  ]);
  const table = aligned([['ID', 'APP', 'SOURCE', 'BY', 'HOST', 'STARTED', 'TIME', 'STATE'], ...rows]);
  session.print(
    view,
    ...(rows.length === 0 ? [`No builds${app === null ? '' : ` of ${app}`}.`] : table),
    ...silentLines(view),
  );
  return view.silent.length === 0 ? exits.fine : exits.partly;
}

/** `wantsActive`: an app stands for its oldest build that has not ended, if it has one. */
async function named(session: Session, given: string | undefined, wantsActive = false): Promise<BuildSummary> {
  const name = await session.appOr(given);
  const view = await buildsOf(session, null);
  const own = view.builds.filter(({ app }) => app === name);
  const active = wantsActive ? own.findLast(({ exit }) => exit === null) : undefined;
  const found = view.builds.find(({ id }) => id === name) ?? active ?? own[0];
  if (found !== undefined) return found;
  throw new Error(
    [`no build has the id or the app ${name}. See:  stellwerk builds --all`, ...silentLines(view)].join('\n'),
  );
}

async function cancel({ cluster, print }: Session, build: BuildSummary): Promise<number> {
  const ended = await cancelBuild(cluster, build);
  const isCancelled = build.exit === null && ended.cause === 'cancelled';
  const title = `Build ${build.id} of ${build.app}`;
  if (isCancelled) print(ended, `${title} has ended: ${ended.error}`);
  else print(ended, `${title} had already ended. Its result: ${buildStateOf(ended)}.`);
  return isCancelled ? exits.fine : exits.partly;
}
