const apps = {
  init: 'write a Dockerfile and stellwerk.yaml for the source code in this folder',
  deploy: 'build the project in this folder and run it on the cluster',
  promote: 'deploy the images of a stage to another stage or to production',
  secret: 'set, list and remove the secrets of an app',
  rollback: 'return an app to an earlier release',
  scale: 'change the number of instances of an app',
  restart: 'restart the instances of an app or sandbox, one after the other',
  logs: 'print or follow the output of apps and containers on all hosts',
  top: 'requests, errors, memory and CPU of the apps, live',
  exec: 'run a program in a running container on any host',
  run: 'run a program once in a new container of an app',
  forward: 'open a local port to a process of an app, such as a database',
  pause: 'answer the requests of an app with a maintenance page',
  resume: 'end the pause of an app',
  move: 'move a process with its volumes to another host, or continue from a copy',
  volume: 'list, restore, export, import, rename and remove volumes',
  remove: 'stop an app and free its names; its volumes stay unless you add --volumes',
  delegate: 'let another app claim a path of a domain',
  apps: 'lock and unlock the deployments of an app',
  connections: 'list, allow and revoke connections to other apps and to private networks',
  ci: 'deploy on each push: write a workflow for GitHub or GitLab, with limited keys',
  certificate: 'list and renew certificates; install or remove your own',
  acme: 'set DNS providers for wildcard certificates, and the account at the authority',
} as const;

const cluster = {
  status: 'hosts, problems and apps of the cluster',
  ui: 'open the web UI through ssh, logged in',
  notify: 'send problems to a chat, a phone or by mail',
  events: 'print the timeline of deployments, kills and problems',
  disk: 'show what takes the disks of the hosts, and what can be freed',
  alerts: 'list alerts, silences and receivers',
  silence: 'suppress notifications for a limited time',
  drain: 'empty a host before maintenance',
  undrain: 'give a drained host work again',
  forget: 'remove a host from the cluster',
  upgrade: 'install a newer version through ssh, one host after the other',
  hosts: 'reboot the hosts through ssh, one after the other',
  keys: 'replace the keys of the cluster and the password of its backups, through ssh',
  invite: 'print an invitation for new hosts',
  allow: 'let people use the cluster; list and remove them',
  backups: 'back up volumes and state to a restic repository; restore them',
  link: 'link this cluster to other data centres',
  sync: 'distribute images and other folders to all hosts',
} as const;

const host = {
  setup: 'form or extend a cluster: with hosts that ssh reaches, or with this one',
  doctor: 'check this host and the installation',
  pool: 'convert the volumes of this host to btrfs; mount and grow their pool',
  backup: 'save configuration, keys, schedules and state of this host in one file',
  restore: 'restore a backup, on the same or another host',
  agent: 'daemon of a host: monitoring and scheduling, gossip, HTTP, web UI',
  'cantal-agent': 'daemon of a host that is only monitored: scans, history, gossip, HTTP',
  receive: 'pass requests and uploads from ssh to the agent of this host',
  quickstart: 'start a demonstration cluster of three hosts on this machine',
  completion: 'print the completion script of a shell',
} as const;

const parts = {
  vagga: 'development environments in rootless containers',
  lithos: 'production containers: run, check, switch and list them',
  cantal: 'monitoring: values of applications, one scan, the monitoring daemon',
  verwalter: 'scheduling: check, run, replay and simulate a scheduler; ask a running agent',
} as const;

/** The sections of `stellwerk --help`. */
export const commandGroups = {
  Apps: apps,
  Cluster: cluster,
  'This host': host,
  'Parts (each is also a program)': parts,
} as const;

export const summaries = { ...apps, ...cluster, ...host, ...parts } as const;

export type CommandName = keyof typeof summaries;

export const commandNames = Object.keys(summaries) as readonly CommandName[];

export function isCommandName(word: string): word is CommandName {
  return Object.hasOwn(summaries, word);
}

/** The programs that packages install into the PATH. */
export const programNames = ['stellwerk', 'lithos', 'cantal', 'cantal-agent', 'verwalter', 'vagga'] as const;
export type ProgramName = (typeof programNames)[number];

export function isProgramName(word: string): word is ProgramName {
  return (programNames as readonly string[]).includes(word);
}
