import { setTimeout as sleep } from 'node:timers/promises';
import { Command } from 'commander';
import type { Overview } from '../../agent/api.ts';
import { withNotes } from '../../base/command-notes.ts';
import { AgentUnreachable, errorOf } from '../../verwalter/commands/client.ts';
import { attempt, type ConnectionOptions, connect, exits, withConnection } from './connection.ts';
import { clusterText } from './status-text.ts';

interface StatusOptions extends ConnectionOptions {
  readonly json: boolean;
  readonly watch: boolean;
}

const watchMs = 2_000;
const clearScreen = '\x1b[H\x1b[2J';

export function statusCommand(): Command {
  const command = withConnection(
    new Command('stellwerk status')
      .description('Print the nodes, the leader and what runs, and all problems of the cluster, most serious first')
      .option('--json', 'print JSON: the summary, and the problems as GET /v1/problems has them', false)
      .option('--watch', 'print it again every 2 s', false),
  ).action((options: StatusOptions) => attempt('status', () => (options.watch ? watch(options) : print(options, ''))));
  return withNotes(command, {
    exitStatus: [
      ['0', 'there are no problems'],
      ['1', 'there are problems, or the agent refused the request'],
      ['2', 'wrong options'],
      ['3', 'no agent answered'],
    ],
    examples: [['stellwerk status --to n2', 'Ask the agent of the host n2. Any node knows the whole cluster.']],
  });
}

async function print(options: StatusOptions, before: string): Promise<number> {
  const reply = await connect(options).get('/v1/overview');
  if (reply.status !== 200) throw new Error(`${options.to}: ${errorOf(reply)}`);
  const overview = reply.value as Overview;
  // Version 0.1.0 does not list problems.
  if (!Array.isArray(overview.problems))
    throw new Error(
      `the agent at ${options.to} has version ${overview.version}, which lists no problems; ask another node with --to`,
    );
  const text = options.json ? `${JSON.stringify(summaryOf(overview), null, 2)}\n` : clusterText(overview);
  process.stdout.write(before + text);
  return overview.problems.length === 0 ? exits.fine : exits.notFine;
}

/** Runs until the user presses Ctrl-C. */
async function watch(options: StatusOptions): Promise<number> {
  const before = options.json || !process.stdout.isTTY ? '' : clearScreen;
  for (;;) {
    try {
      await print(options, before);
    } catch (error) {
      // It may be restarting.
      if (!(error instanceof AgentUnreachable)) throw error;
      process.stdout.write(`${before}${error.message}\n`);
    }
    await sleep(watchMs);
  }
}

function summaryOf({ now, clusterName, version, leaderId, nodes, problems }: Overview) {
  return {
    now,
    clusterName,
    version,
    leader: nodes.find(({ id }) => id === leaderId)?.hostname ?? null,
    nodes: nodes.map(({ hostname, addr, liveness, reachable, version: own, containers }) => ({
      hostname,
      addr,
      liveness,
      reachable,
      version: own,
      containers: containers.length,
      running: containers.filter(({ phase }) => phase === 'running').length,
    })),
    problems,
  };
}
