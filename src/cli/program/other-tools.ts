// Everyday tasks as other tools spell them. The suggestions and docs/reference/other-tools.md follow from this list.
import { markdownTable } from '../../base/markdown-table.ts';

export const tools = ['heroku', 'fly', 'dokku', 'kamal'] as const;

export interface Task extends Partial<Readonly<Record<(typeof tools)[number], string>>> {
  readonly title: string;
  /** Further words that people try. */
  readonly also?: readonly string[];
  /** Without it, the note says how. */
  readonly command?: string;
  readonly isUnsupported?: true;
  readonly note?: string;
}

/** If two tasks have the same spelling, the first one is suggested. */
export const tasks: readonly Task[] = [
  {
    title: 'Prepare servers',
    kamal: 'server bootstrap',
    also: ['bootstrap', 'install', 'hosts add', 'clusters create'],
    command: 'stellwerk setup root@HOST',
  },
  {
    title: 'Create an app',
    heroku: 'apps:create',
    fly: 'launch',
    dokku: 'apps:create',
    kamal: 'init',
    also: ['create', 'apps new'],
    command: 'stellwerk deploy',
    note: 'The first deployment creates the app. To write its files first: stellwerk init',
  },
  {
    title: 'Deploy',
    heroku: 'container:release',
    fly: 'deploy',
    dokku: 'ps:rebuild',
    kamal: 'redeploy',
    also: ['push', 'up', 'build', 'apps deploy'],
    command: 'stellwerk deploy',
  },
  {
    title: 'List the apps',
    heroku: 'apps',
    fly: 'apps list',
    dokku: 'apps:list',
    also: ['list', 'ls'],
    command: 'stellwerk apps list',
  },
  {
    title: 'See what runs',
    heroku: 'ps',
    fly: 'status',
    dokku: 'ps:report',
    kamal: 'app details',
    also: ['info', 'details', 'apps info', 'apps status', 'apps show', 'apps report', 'machine list', 'app containers'],
    command: 'stellwerk status',
  },
  {
    title: 'Follow the log',
    heroku: 'logs',
    fly: 'logs',
    dokku: 'logs',
    kamal: 'app logs',
    also: ['tail', 'apps logs'],
    command: 'stellwerk logs -f',
  },
  {
    title: 'Read the log of requests',
    dokku: 'nginx:access-logs',
    kamal: 'proxy logs',
    command: 'stellwerk logs --requests',
  },
  {
    title: 'Open a shell in a running instance',
    heroku: 'ps:exec',
    fly: 'ssh console',
    dokku: 'enter',
    kamal: 'app exec',
    also: ['ssh', 'shell', 'apps exec'],
    command: 'stellwerk exec -t sh',
  },
  {
    title: 'Run a command in a new instance',
    heroku: 'run',
    fly: 'console',
    dokku: 'run',
    also: ['apps run'],
    command: 'stellwerk run PROGRAM',
  },
  {
    title: 'Run it in the background',
    heroku: 'run:detached',
    fly: 'machine run',
    dokku: 'run:detached',
    command: 'stellwerk run --detach PROGRAM',
  },
  {
    title: 'Copy a file from an instance',
    heroku: 'ps:copy',
    fly: 'sftp get',
    also: ['sftp', 'ssh sftp', 'copy', 'scp'],
    command: 'stellwerk cp APP/PROCESS:PATH FILE',
  },
  {
    title: 'Reach a port from your computer',
    heroku: 'ps:forward',
    fly: 'proxy',
    also: ['port-forward', 'tunnel'],
    command: 'stellwerk apps forward APP/PROCESS',
  },
  {
    title: 'Restart',
    heroku: 'ps:restart',
    fly: 'apps restart',
    dokku: 'ps:restart',
    kamal: 'app boot',
    command: 'stellwerk restart',
  },
  {
    title: 'Stop an app',
    heroku: 'ps:stop',
    fly: 'machine stop',
    dokku: 'ps:stop',
    kamal: 'app stop',
    also: ['stop', 'down', 'kill'],
    command: 'stellwerk apps stop',
  },
  {
    title: 'Start it again',
    fly: 'machine start',
    dokku: 'ps:start',
    kamal: 'app start',
    also: ['start'],
    command: 'stellwerk apps start',
  },
  {
    title: 'Change the number of instances',
    heroku: 'ps:scale',
    fly: 'scale count',
    dokku: 'ps:scale',
    also: ['apps scale'],
    command: 'stellwerk scale web=3',
  },
  {
    title: 'Change the memory',
    heroku: 'ps:resize',
    fly: 'scale memory',
    dokku: 'resource:limit',
    also: ['ps type'],
    note: 'Set "memory" in stellwerk.yaml, and deploy.',
  },
  {
    title: 'Scale with the load',
    heroku: 'ps:autoscale:enable',
    also: ['autoscale'],
    note: 'Set "instances: {min: 1, max: 5, requests: 50/s}" in stellwerk.yaml, and deploy.',
  },
  {
    title: 'List the variables',
    heroku: 'config',
    fly: 'config env',
    dokku: 'config:show',
    also: ['env', 'variables', 'config get', 'secrets get', 'secrets show', 'secrets print'],
    command: 'stellwerk apps variables',
  },
  {
    title: 'Set a secret',
    heroku: 'config:set',
    fly: 'secrets set',
    dokku: 'config:set',
    also: ['env set', 'secrets add', 'secrets create'],
    command: 'stellwerk secrets set NAME',
    note: 'It asks for the value. Other variables belong under "environ" in stellwerk.yaml.',
  },
  {
    title: 'Set secrets from a file',
    fly: 'secrets import',
    dokku: 'config:import',
    command: 'stellwerk secrets import --from .env',
  },
  {
    title: 'Remove a secret',
    heroku: 'config:unset',
    fly: 'secrets unset',
    dokku: 'config:unset',
    also: ['config remove'],
    command: 'stellwerk secrets remove NAME',
  },
  {
    title: 'Check the settings',
    fly: 'config validate',
    kamal: 'config',
    also: ['validate', 'plan'],
    command: 'stellwerk deploy --plan',
  },
  {
    title: 'List the releases',
    heroku: 'releases',
    fly: 'releases',
    kamal: 'app version',
    also: ['history', 'apps releases'],
    command: 'stellwerk releases list',
  },
  {
    title: 'See what a release has changed',
    heroku: 'releases:info',
    also: ['diff'],
    command: 'stellwerk releases diff',
  },
  {
    title: 'Roll back',
    heroku: 'releases:rollback',
    kamal: 'rollback',
    also: ['revert'],
    command: 'stellwerk rollback',
  },
  {
    title: 'Promote from staging',
    heroku: 'pipelines:promote',
    also: ['pipelines'],
    command: 'stellwerk releases promote staging',
  },
  {
    title: 'Deploy a preview',
    heroku: 'reviewapps:enable',
    dokku: 'apps:clone',
    also: ['stages'],
    command: 'stellwerk deploy --stage NAME',
  },
  {
    title: 'Find newer images',
    fly: 'image show',
    also: ['outdated', 'image update'],
    command: 'stellwerk apps outdated',
  },
  {
    title: 'Show a maintenance page',
    heroku: 'maintenance:on',
    kamal: 'app maintenance',
    also: ['maintenance'],
    command: 'stellwerk apps pause',
  },
  { title: 'End the maintenance', heroku: 'maintenance:off', kamal: 'app live', command: 'stellwerk apps resume' },
  {
    title: 'Hold deployments',
    dokku: 'apps:lock',
    kamal: 'lock acquire',
    also: ['lock'],
    command: 'stellwerk apps lock --reason TEXT',
  },
  {
    title: 'Allow them again',
    dokku: 'apps:unlock',
    kamal: 'lock release',
    also: ['unlock'],
    command: 'stellwerk apps unlock',
  },
  {
    title: 'List the domains',
    heroku: 'domains',
    fly: 'certs list',
    dokku: 'domains:report',
    also: ['certs'],
    command: 'stellwerk domains list',
  },
  {
    title: 'Add or remove a domain',
    heroku: 'domains:add',
    fly: 'certs add',
    dokku: 'domains:add',
    also: ['domains remove', 'domains set'],
    note: 'Change "http" in stellwerk.yaml, and deploy. For a certificate of your own: stellwerk certificates add DOMAIN CERT KEY',
  },
  { title: 'List scheduled jobs', dokku: 'cron:list', also: ['cron', 'scheduler'], command: 'stellwerk jobs list' },
  {
    title: 'Run a job now',
    dokku: 'cron:run',
    also: ['jobs start', 'jobs trigger'],
    command: 'stellwerk jobs run JOB',
  },
  {
    title: 'Suspend a job',
    dokku: 'cron:suspend',
    also: ['suspend', 'jobs pause'],
    command: 'stellwerk jobs suspend JOB',
  },
  {
    title: 'End a run',
    heroku: 'ps:kill',
    fly: 'machine kill',
    dokku: 'run:stop',
    also: ['cancel', 'jobs stop', 'jobs kill'],
    command: 'stellwerk jobs cancel JOB',
  },
  {
    title: 'Add storage',
    fly: 'volumes create',
    dokku: 'storage:mount',
    also: ['volumes add'],
    note: 'Set "volumes: {/data: data}" in stellwerk.yaml, and deploy.',
  },
  {
    title: 'Take a snapshot of the data',
    heroku: 'pg:backups:capture',
    fly: 'volumes snapshots create',
    also: ['snapshot', 'pg backups'],
    command: 'stellwerk volumes snapshot',
  },
  {
    title: 'Restore the data',
    heroku: 'pg:backups:restore',
    fly: 'mpg restore',
    command: 'stellwerk volumes restore VOLUME --at TIME',
  },
  {
    title: 'Add a database',
    heroku: 'addons:create',
    fly: 'mpg create',
    kamal: 'accessory boot',
    dokku: 'postgres:create',
    also: ['postgres', 'addons', 'accessory', 'db create', 'db add'],
    note: 'Set "databases: {db: postgres:17}" in stellwerk.yaml, and deploy.',
  },
  {
    title: 'Open its console',
    heroku: 'pg:psql',
    fly: 'mpg connect',
    kamal: 'accessory exec',
    dokku: 'postgres:connect',
    also: ['psql', 'db shell', 'db connect'],
    command: 'stellwerk db console',
  },
  {
    title: 'Dump it',
    heroku: 'pg:backups:download',
    dokku: 'postgres:export',
    also: ['db export', 'db backup'],
    command: 'stellwerk db dump FILE.sql.gz',
  },
  {
    title: 'Load a dump',
    heroku: 'pg:push',
    dokku: 'postgres:import',
    also: ['db import'],
    command: 'stellwerk db load FILE.sql.gz',
  },
  {
    title: 'Upgrade it',
    heroku: 'pg:upgrade:run',
    dokku: 'postgres:upgrade',
    command: 'stellwerk db upgrade',
    note: 'Write the new version in stellwerk.yaml first.',
  },
  {
    title: 'Give a colleague access',
    heroku: 'access:add',
    dokku: 'ssh-keys:add',
    also: ['access', 'allow', 'keys add', 'users create', 'users invite'],
    command: 'stellwerk users add NAME KEY.pub --apps APP',
  },
  {
    title: 'End that access',
    heroku: 'access:remove',
    dokku: 'ssh-keys:remove',
    also: ['keys remove'],
    command: 'stellwerk users remove NAME',
  },
  { title: 'See who has done what', dokku: 'events', kamal: 'audit', command: 'stellwerk events' },
  { title: 'Open the dashboard', fly: 'dashboard', command: 'stellwerk ui' },
  {
    title: 'Delete an app',
    heroku: 'apps:destroy',
    fly: 'apps destroy',
    dokku: 'apps:destroy',
    kamal: 'app remove',
    also: ['destroy', 'delete', 'rm'],
    command: 'stellwerk apps remove APP',
  },
  {
    title: 'Log in to a cluster',
    heroku: 'login',
    fly: 'auth login',
    also: ['auth'],
    command: 'stellwerk clusters add NAME ssh://deploy@HOST',
  },
  {
    title: 'Open the app in a browser',
    heroku: 'apps:open',
    fly: 'apps open',
    also: ['open'],
    isUnsupported: true,
    note: '"stellwerk domains list" prints its address.',
  },
  {
    title: 'Rename an app',
    heroku: 'apps:rename',
    dokku: 'apps:rename',
    also: ['rename'],
    isUnsupported: true,
    note: 'Deploy it under the new name without its domain. Stop the writers of the old app, and copy the data with db dump, db load, volumes export and volumes import. Only then add the domain, and deploy with --take-from.',
  },
  {
    title: 'Send the logs to another service',
    heroku: 'drains:add',
    dokku: 'logs:vector-start',
    also: ['drains'],
    command: 'stellwerk log-drains add URL',
  },
  {
    title: 'Build with buildpacks',
    heroku: 'buildpacks:set',
    dokku: 'buildpacks:set',
    also: ['buildpacks'],
    isUnsupported: true,
    note: '"stellwerk init" writes a Dockerfile for common languages.',
  },
];

export function spellingsOf(task: Task): readonly string[] {
  return [...tools.flatMap((tool) => task[tool] ?? []), ...(task.also ?? [])];
}

/** The task whose spelling matches the most of the first words, and at least `least` of them. */
export function taskOf(words: readonly string[], least = 1): Task | undefined {
  const line = `${words.join(' ').replaceAll(':', ' ')} `;
  const matches = tasks.flatMap((task) =>
    spellingsOf(task)
      .map((spelling) => spelling.split(/[ :]/))
      .filter((parts) => parts.length >= least && line.startsWith(`${parts.join(' ')} `))
      .map(({ length }) => ({ task, length })),
  );
  return matches.sort((a, b) => b.length - a.length)[0]?.task;
}

export function taskText({ title, command, isUnsupported, note }: Task): string {
  if (command === undefined) return `${title}: ${isUnsupported ? 'not supported. ' : ''}${note}`;
  return [`${title}:  ${command}`, ...(note === undefined ? [] : [note])].join('\n');
}

export function otherToolTables(): Readonly<Record<string, string>> {
  const code = (text: string | undefined): string => (text === undefined ? '' : `\`${text}\``);
  const rows = tasks.map((task) => {
    const note = task.note?.replace(/"(.*?)"/g, '`$1`').replace(/(?<=: )stellwerk .*$/, code);
    const own = [task.isUnsupported && '**Not supported.**', code(task.command), note].filter(Boolean);
    return [task.title, own.join(task.command === undefined ? ' ' : '. '), ...tools.map((tool) => code(task[tool]))];
  });
  return { tasks: markdownTable(['task', 'Stellwerk', 'Heroku', 'Fly', 'Dokku', 'Kamal'], rows) };
}
