import { Command, InvalidArgumentError } from 'commander';
import type { Overview } from '../../../agent/overview/api.ts';
import { plainNamePattern } from '../../../apps/model/names.ts';
import { withNotes } from '../../../base/command-notes.ts';
import { call } from '../../../client/call.ts';
import { type ClusterOptions, connectCluster } from '../../../client/cluster.ts';
import { attempt, exits, UsageError } from '../../../client/exits.ts';
import { hasLocalAgent } from '../../../client/local-agent.ts';
import { suggestion } from '../../../config/suggest.ts';
import { clearTextVariable } from '../../../http/clear-text.ts';
import { plainText } from '../../../terminal/plain.ts';
import { aligned } from '../../../terminal/table.ts';
import { nameOf, noun } from '../../program/noun.ts';
import { withToken } from '../options.ts';
import { changeKnown, readKnown } from './file.ts';
import { type Known, named, renamed, withCluster, withoutCluster } from './known.ts';

export function clusterName(text: string): string {
  if (plainNamePattern.test(text)) return text;
  throw new InvalidArgumentError('Expected lower-case letters, digits and inner dashes, such as prod.');
}

/** `run` returns the lines to print. */
function verb(name: string, description: string, run: (command: Command) => Promise<readonly string[]>): Command {
  const command = new Command(name).description(description);
  return command.action(() =>
    attempt(nameOf(command), async () => {
      process.stdout.write(plainText(await run(command)));
      return exits.fine;
    }),
  );
}

export function clustersCommand(): Command {
  const verbs = [
    verb('list', 'List the clusters with their hosts', list).option('--json', 'print one JSON object', false),
    withToken(verb('add', 'Remember a cluster, or replace the hosts of a known one', add))
      .option(
        '--allow-clear-text',
        'send the token to its hosts without ssh://, although others on the network can read it',
      )
      .argument('<name>', 'its name on this computer', clusterName)
      .argument('<host...>', 'ssh://deploy@HOST or HOST:PORT of each host that commands may use'),
    verb('use', 'Use this cluster where neither --to nor stellwerk.yaml names one', use).argument('<name>', 'its name'),
    verb('rename', 'Give a cluster another name', rename)
      .argument('<name>', 'its name')
      .argument('<new-name>', 'its new name', clusterName),
    verb('remove', 'Forget a cluster on this computer; the cluster does not change', remove).argument(
      '<name>',
      'its name',
    ),
  ];
  return withNotes(noun('clusters', 'List, add and choose the clusters that this computer knows', verbs), {
    text: [
      '"stellwerk setup HOST…" remembers its cluster. Commands use the other hosts if one is down. A name can stand in --to, and in "cluster" of stellwerk.yaml or of one of its stages.',
    ],
    environment: [
      ['STELLWERK_CLUSTERS_FILE', 'the file with the list (default: ~/.config/stellwerk/clusters.json)'],
      [clearTextVariable, 'further hosts and networks that may get a token in clear text, separated by commas'],
    ],
    examples: [
      [
        'stellwerk clusters add prod ssh://deploy@web1 ssh://deploy@web2',
        'Use a cluster that somebody else has set up.',
      ],
      ['stellwerk status --to prod', 'Ask it once, whichever cluster is the current one.'],
    ],
  });
}

async function list(command: Command): Promise<readonly string[]> {
  const known = readKnown();
  if (command.opts().json)
    return [
      JSON.stringify({ current: known.current, clusters: known.clusters.map(({ name, hosts }) => ({ name, hosts })) }),
    ];
  if (known.clusters.length === 0)
    return ['This computer knows no cluster. To add one:  stellwerk clusters add NAME ssh://deploy@HOST'];
  const rows = known.clusters.map(({ name, hosts, allowsClearText }) => [
    name,
    name === known.current ? 'current' : '',
    hosts.join(' ') + (allowsClearText ? ' (tokens in clear text)' : ''),
  ]);
  return [...aligned(rows), '', await currentText(known)];
}

async function currentText({ current }: Known): Promise<string> {
  const start = 'Where neither --to nor stellwerk.yaml names a cluster, commands use';
  if (await hasLocalAgent()) return `${start} the agent of this host, because it has one.`;
  return current === null
    ? 'No cluster is the current one. To choose it:  stellwerk clusters use NAME'
    : `${start} ${current}.`;
}

function existing(known: Known, name: string): Known {
  if (named(known, name) !== undefined) return known;
  const hint = suggestion(
    name,
    known.clusters.map((each) => each.name),
  );
  throw new UsageError(`this computer knows no cluster ${name}${hint}\nTo list them:  stellwerk clusters list`);
}

async function add(command: Command): Promise<readonly string[]> {
  const [name = '', ...given] = command.args;
  const hosts = [...new Set(given)];
  const allowsClearText = command.opts().allowClearText === true;
  const options = { ...command.opts(), clearTextTargets: allowsClearText ? hosts : [] };
  const views: Overview[] = [];
  // One after the other, because ssh may ask about each.
  for (const host of hosts) views.push(await overviewAt(host, options));
  const nodes = views[0]?.nodes ?? [];
  const stranger = hosts.find((_, at) => !nodes.some(({ id }) => id === views[at]?.self));
  if (stranger !== undefined) throw new Error(`${stranger} is not in the cluster of ${hosts[0]}; nothing was changed`);
  const before = readKnown();
  const losers = before.clusters.filter(
    (each) => each.name !== name && each.hosts.some((host) => hosts.includes(host)),
  );
  const same = losers.find(({ members }) => nodes.some(({ id }) => members.includes(id)));
  if (same !== undefined)
    throw new Error(
      `this computer knows that cluster as ${same.name}, so nothing was changed\n` +
        `To change its name:  stellwerk clusters rename ${same.name} ${name}\n` +
        `To change its hosts:  stellwerk clusters add ${same.name} HOST…`,
    );
  const members = nodes.map(({ id }) => id).sort();
  const known = changeKnown((now) =>
    withCluster(now, { name, hosts, members, ...(allowsClearText && { allowsClearText }) }),
  );
  const lacking = nodes.filter(({ id }) => !views.some(({ self }) => self === id)).map(({ hostname }) => hostname);
  return [
    `This computer knows the cluster ${name}: ${hosts.join(', ')}`,
    ...losers.map((each) =>
      named(known, each.name) === undefined
        ? `It replaces the name ${each.name}, which had these hosts. Change the projects that name it in "cluster".`
        : `The cluster ${each.name} no longer has ${each.hosts.filter((host) => hosts.includes(host)).join(', ')}.`,
    ),
    ...(lacking.length === 0 ? [] : [`To let commands use ${lacking.join(', ')} too, repeat this with all hosts.`]),
    await currentText(known),
  ];
}

async function overviewAt(to: string, options: ClusterOptions): Promise<Overview> {
  if (/^[^/]*@/.test(to)) throw new UsageError(`${to}: expected ssh://${to}`);
  const cluster = await connectCluster({ ...options, to }, []);
  try {
    return await call(cluster, 'GET /v1/overview', { query: { brief: true } });
  } finally {
    cluster.close();
  }
}

async function use({ args: [name = ''] }: Command): Promise<readonly string[]> {
  return [await currentText(changeKnown((known) => ({ ...existing(known, name), current: name })))];
}

async function rename({ args: [from = '', to = ''] }: Command): Promise<readonly string[]> {
  changeKnown((known) => {
    if (named(known, to) !== undefined) throw new Error(`this computer already knows a cluster ${to}`);
    return renamed(existing(known, from), from, to);
  });
  return [`The cluster ${from} is now ${to}. Change the projects that name it in "cluster".`];
}

async function remove({ args: [name = ''] }: Command): Promise<readonly string[]> {
  const known = changeKnown((before) => withoutCluster(existing(before, name), name));
  return [
    `This computer has forgotten ${name}. Its hosts and apps keep running.`,
    ...(known.clusters.length === 0 ? [] : [await currentText(known)]),
  ];
}
