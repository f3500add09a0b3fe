import { setTimeout as sleep } from 'node:timers/promises';
import { Command } from 'commander';
import type { Overview } from '../../agent/api.ts';
import { withNotes } from '../../base/command-notes.ts';
import { type AgentClient, errorOf } from '../../verwalter/commands/client.ts';
import { attempt, type ConnectionOptions, connect, exits, withConnection } from './connection.ts';
import { duration } from './duration-option.ts';

interface DrainOptions extends ConnectionOptions {
  readonly reason?: string;
  readonly deadline: number;
}

/** Exit code for a partial drain. The operator must decide about the remaining containers. */
const someStay = 4;
const askEveryMs = 1_000;
const usualDeadlineMs = 5 * 60_000;

export function drainCommand(): Command {
  const command = withConnection(
    new Command('stellwerk drain')
      .description('Give a node no more work, and wait until its containers run elsewhere')
      .argument('<node>', 'host name')
      .option('--reason <text>', 'why; shown to others')
      .option('--deadline <duration>', 'how long to wait (default: "5 min")', duration, usualDeadlineMs),
  ).action((node: string, options: DrainOptions) => attempt('drain', () => drain(node, options)));
  return withNotes(command, {
    text: [
      'The next run of the scheduler moves the work, if it takes its nodes from the module stellwerk/nodes or looks at input.drained. The node stays drained after the deadline and after a restart, until "stellwerk undrain".',
    ],
    exitStatus: [
      ['0', 'no container is left on the node'],
      ['1', 'the agent refused it'],
      ['3', 'no agent answered'],
      ['4', 'the node gets no more work, but containers are still there'],
    ],
    examples: [['stellwerk drain web2 --reason "kernel update"', 'Empty web2 before it is restarted.']],
  });
}

export function undrainCommand(): Command {
  return withConnection(
    new Command('stellwerk undrain').description('Give a drained node work again').argument('<node>', 'host name'),
  ).action((node: string, options: ConnectionOptions) =>
    attempt('undrain', async () => {
      const hostname = await change(connect(options), { node, undo: true });
      process.stdout.write(`${hostname} gets work again.\n`);
      return exits.fine;
    }),
  );
}

async function drain(node: string, options: DrainOptions): Promise<number> {
  const client = connect(options);
  const hostname = await change(client, { node, reason: options.reason });
  process.stdout.write(`${hostname} gets no more work.\n`);
  const endMs = performance.now() + options.deadline;
  let told = -1;
  for (;;) {
    const left = await containersOn(client, hostname);
    if (left === null) {
      process.stderr.write(`${hostname} does not answer, so its containers are unknown.\n`);
      return someStay;
    }
    if (left.length === 0) {
      process.stdout.write(`No container is left on it. Back to work: stellwerk undrain ${hostname}\n`);
      return exits.fine;
    }
    if (performance.now() >= endMs) {
      process.stderr.write(`${left.length} containers are still there: ${left.join(', ')}\n`);
      return someStay;
    }
    if (left.length !== told) process.stdout.write(`${left.length} containers are still there\n`);
    told = left.length;
    await sleep(askEveryMs);
  }
}

async function change(client: AgentClient, body: object): Promise<string> {
  const reply = await client.post('/v1/drain', body);
  if (reply.status !== 200) throw new Error(errorOf(reply));
  const { node, untold } = reply.value as { readonly node: string; readonly untold: readonly string[] };
  if (untold.length > 0) process.stderr.write(`Not told yet: ${untold.join(', ')}. They learn it when they return.\n`);
  return node;
}

/** Null: the node does not report. */
async function containersOn(client: AgentClient, hostname: string): Promise<readonly string[] | null> {
  const reply = await client.get('/v1/overview');
  if (reply.status !== 200) throw new Error(errorOf(reply));
  const node = (reply.value as Overview).nodes.find((each) => each.hostname === hostname);
  return node === undefined || !node.reachable ? null : node.containers.map(({ name }) => name);
}
