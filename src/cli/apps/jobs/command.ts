import { Command } from 'commander';
import { maxLines } from '../../../apps/model/logs.ts';
import { withNotes } from '../../../base/command-notes.ts';
import { attempt } from '../../../client/exits.ts';
import { lineCount } from '../../cluster/containers/logs.ts';
import { nameOf, noun } from '../../program/noun.ts';
import { type RemoteOptions, withRemoteOptions, withWaiting } from '../../remote/options.ts';
import { inSession, isChanging, onCluster, type Session } from '../../remote/session.ts';
import { exitStatus, forApp } from '../commands.ts';
import { type StageOptions, withStage } from '../stage-option.ts';
import { cancel, setSuspension } from './change.ts';
import { runJob } from './run.ts';
import { parseName, type Selection, select } from './select.ts';
import { history, list, logs } from './show.ts';

const ofJob = 'APP/JOB; in a project folder, JOB';
const ofRun = `${ofJob}. JOB.N is one run, and the job "run" has the detached runs`;
const lateHosts = 'some hosts have not applied it yet';

export function jobsCommand(): Command {
  const verbs = [listCommand, historyCommand, logsCommand, runCommand, cancelCommand, suspendCommand, resumeCommand];
  return withNotes(
    noun(
      'jobs',
      'List and control the scheduled jobs of an app',
      verbs.map((make) => make()),
    ),
    {
      text: ['The key "jobs" of stellwerk.yaml defines jobs. "stellwerk run --detach" starts any other program once.'],
    },
  );
}

/** Adds the arguments that name a job, and the action. */
function withJob<Options extends RemoteOptions>(
  command: Command,
  [syntax, meaning]: readonly [string, string],
  run: (session: Session, selection: Selection, options: Options) => Promise<number>,
): Command {
  return withStage(command)
    .argument(syntax, meaning)
    .argument('[job]', 'the job, if the first word is only the app')
    .action((first: string | undefined, second: string | undefined, options: Options & StageOptions) =>
      attempt(nameOf(command), async () => {
        const name = parseName([first ?? [], second ?? []].flat());
        const act = async (session: Session): Promise<number> =>
          run(session, await select(session, name, options.stage), options);
        return inSession(options, act, 'project', isChanging(nameOf(command)));
      }),
    );
}

function listCommand(): Command {
  const command = withRemoteOptions(forApp('list', 'List jobs with their last run and their next start'))
    .option('--all', 'of all apps, also in a project folder', false)
    .action((named: string | undefined, options: RemoteOptions & { readonly all: boolean }) =>
      onCluster('jobs list', options, async (session) => list(session, await session.appOrAll(named, options.all))),
    );
  return withNotes(command, {
    text: ['Times are those of this computer. They have a date unless they are today.'],
    exitStatus: exitStatus('success'),
  });
}

function historyCommand(): Command {
  const command = withRemoteOptions(
    new Command('history').description('List the last runs with their time and result'),
  );
  return withNotes(withJob(command, ['[name]', 'APP or APP/JOB; in a project folder, nothing or JOB'], history), {
    text: [
      'The cluster keeps the last 10 runs and the last failure of each job, and the last 20 detached runs of an app.',
    ],
    exitStatus: exitStatus('success'),
    examples: [['stellwerk jobs history shop/report', 'See when the job has run, and how it has ended.']],
  });
}

function logsCommand(): Command {
  const command = withRemoteOptions(
    new Command('logs')
      .description('Print the output of one run, by default of the last one')
      .option('-f, --follow', 'continue with new lines until the run ends', false)
      .option('-n, --lines <number>', `print only the last lines, at most ${maxLines}`, lineCount, maxLines),
    { json: 'print each line as a JSON object: time in ms since 1970, host, instance, text' },
  );
  return withNotes(withJob(command, ['<name>', ofRun], logs), {
    text: ['The log is on the host of the run. "stellwerk logs APP/JOB" prints and searches the output of all runs.'],
    exitStatus: exitStatus('success'),
    examples: [
      ['stellwerk jobs logs shop/report', 'Print the output of the last run.'],
      ['stellwerk jobs logs shop/run.18 -f', 'Follow a detached run.'],
    ],
  });
}

function runCommand(): Command {
  const command = withRemoteOptions(
    new Command('run')
      .description('Start a job now, print its output, and wait for its result')
      .option('-d, --detach', 'end once the run has started', false),
  );
  return withNotes(withJob(command, ['<name>', ofJob], runJob), {
    text: [
      'The run has the timeout and the retries of the job, and continues if this command ends. The schedule stays as it is.',
      'A suspended job can be started. A job that is already running, or whose app is stopped, cannot.',
    ],
    exitStatus: exitStatus(
      'the run has succeeded; with --detach, it has started',
      'it is accepted, but has not started yet',
    ),
    examples: [['stellwerk jobs run shop/report', 'Repeat the job that has failed last night.']],
  });
}

function cancelCommand(): Command {
  const command = withWaiting(new Command('cancel').description('End a run and its retries'));
  return withNotes(withJob(command, ['<name>', ofRun], cancel), {
    text: [
      'The program gets its stop signal, and is killed after stop-within. The job keeps its schedule. A run without --detach is killed at once.',
    ],
    exitStatus: exitStatus(
      'the run has ended, or the job had none',
      'it is cancelled, but its host has not confirmed the end',
    ),
    examples: [['stellwerk jobs cancel shop/report', 'End the present run of the job.']],
  });
}

function suspendCommand(): Command {
  const command = withRemoteOptions(new Command('suspend').description('Keep a job from starting until it is resumed'));
  return withNotes(
    withJob(command, ['<name>', ofJob], (session, selection) => setSuspension(session, selection, true)),
    {
      text: [
        'The suspension outlasts deployments, and ends the problems of the job. A run that is under way continues, without retries.',
      ],
      exitStatus: exitStatus('the job is suspended', lateHosts),
    },
  );
}

function resumeCommand(): Command {
  const command = withRemoteOptions(new Command('resume').description('Let a suspended job follow its schedule again'));
  return withNotes(
    withJob(command, ['<name>', ofJob], (session, selection) => setSuspension(session, selection, false)),
    {
      text: ['The starts that fell into the suspension are not made up.'],
      exitStatus: exitStatus('the job follows its schedule', lateHosts),
    },
  );
}
