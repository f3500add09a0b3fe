// The commands of `verwalter` that ask an agent.
import { type Command, InvalidArgumentError, Option } from 'commander';
import { attempt } from '../../../client/exits.ts';
import { type RemoteTraits, withRemoteOptions } from '../../remote/options.ts';
import type { ActionOptions } from './action.ts';
import { type AgentOptions, withAgent } from './connect.ts';
import type { PullOptions } from './pull.ts';

type Options = AgentOptions & { readonly json: boolean };

const preference = 'announced-project';
const print = (text: string): void => void process.stdout.write(text);

export function addSchedulerCommands(verwalter: Command): Command {
  for (const add of [addStatus, addAction, addExplain, addDiff, addPull]) add(verwalter);
  return verwalter;
}

function withAgentOptions(command: Command, traits: RemoteTraits): Command {
  return withRemoteOptions(command, traits).addOption(
    new Option('--url <url>', 'URL of an agent; unlike --to, it sends no default token to other hosts').conflicts('to'),
  );
}

function addStatus(verwalter: Command): void {
  withAgentOptions(verwalter.command('status'), { preference, json: 'print the reply of GET /v1/status' })
    .description('print the status of a host; exit status 1 if it has errors or no confirmed schedule')
    .action(async (options: Options) => {
      const { printStatus } = await import('./status.ts');
      const run = () => withAgent(options, preference, (agent) => printStatus(agent, options.json));
      await attempt('status', run, 'verwalter');
    });
}

function addAction(verwalter: Command): void {
  const command = verwalter
    .command('action')
    .description('send an action to the scheduler, such as {"button": {"role": "web", "action": "restart"}}')
    .argument('<json>', 'the action as JSON; - reads standard input')
    .option('--wait', 'wait for the answer of the scheduler, and print it', false)
    .option('--deadline <seconds>', 'remove the action if the scheduler has not processed it by then', seconds, 60)
    .option('--key <key>', 'idempotency key: actions with the same key are processed only once')
    .action((text: string, options: ActionOptions) =>
      attempt('action', async () => (await import('./action.ts')).sendAction(text, options), 'verwalter'),
    );
  withAgentOptions(command, {
    preference: 'this-host',
    json: 'print null if the scheduler gives no answer; an answer is always JSON',
  });
}

function addExplain(verwalter: Command): void {
  withAgentOptions(verwalter.command('explain'), { preference, json: 'print the reply of /v1/explain/ROLE' })
    .description('explain why a role runs on some hosts and not on others; only the leader has the metrics')
    .argument('<role>', 'name of the role')
    .argument('[node]', 'explain only this host (short host name)')
    .action(async (role: string, node: string | undefined, options: Options) => {
      const { explain } = await import('./explain.ts');
      const complain = (text: string): void => void process.stderr.write(`verwalter explain: ${text}\n`);
      process.exitCode = await explain(role, node ?? null, options, { print, complain, nowMs: Date.now });
    });
}

function addDiff(verwalter: Command): void {
  withAgentOptions(verwalter.command('diff'), { preference, json: 'print the differences as JSON' })
    .description('compare two schedules by role and host; exit status 1 if they differ')
    .argument('<a>', 'file with a schedule or a recorded run, or the hash of a schedule that the agent has')
    .argument('<b>', 'schedule to compare with')
    .action(async (a: string, b: string, options: Options) => {
      const { diffCommand } = await import('./diff.ts');
      const complain = (text: string): void => void process.stderr.write(text);
      process.exitCode = await diffCommand(a, b, options, { print, complain });
    });
}

function addPull(verwalter: Command): void {
  const command: Command = verwalter
    .command('pull')
    .description(
      'download the schedule, the runtime metadata and the last input of the scheduler, for local development',
    )
    .usage('[options] [host] <dir>')
    .argument('[host]', 'an agent of the cluster, instead of --to')
    .argument('[dir]', 'folder for schedule.json, input.json and runtime/')
    .option('--force', 'replace existing files', false)
    .action((first: string | undefined, second: string | undefined, options: PullOptions) => {
      const [host, dir] = second === undefined ? [undefined, first] : [first, second];
      if (dir === undefined) command.error("error: missing required argument 'dir'");
      if (host !== undefined && options.to !== undefined) command.error('error: name a host or --to, not both');
      return attempt('pull', async () => (await import('./pull.ts')).pullCommand(host, dir, options), 'verwalter');
    });
  withRemoteOptions(command, { preference });
}

function seconds(text: string): number {
  const value = Number(text);
  if (/^\d+(\.\d+)?$/.test(text) && value > 0 && value <= 600) return value;
  throw new InvalidArgumentError('A deadline is more than 0 and at most 600 seconds.');
}
