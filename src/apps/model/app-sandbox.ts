import { join } from 'node:path';

export interface AppSandbox {
  /** Contains APP/IMAGE. */
  readonly images: string;
  /** Contains APP/VOLUME. Only root may write to it. */
  readonly volumes: string;
  readonly secretsKeyFile: string;
  /** Default: 80 and 443. */
  readonly routerPorts?: readonly number[];
}

export const appIdRanges = { first: 2 ** 30, count: 8192 } as const;

/** The number of user ids, and of group ids, of each app. */
export const appIdCount = 65_536;

/** Ids that an app does not have become `nobody`, as in a user namespace. */
export function appId(id: number): number {
  return id < appIdCount ? id : 65_534;
}

/** The content of sandboxes/app@.yaml. */
export function appSandboxText({ images, volumes, secretsKeyFile, routerPorts = [80, 443] }: AppSandbox): string {
  return `# What apps may do. lithos derives the sandbox app@NAME from this file.
image-dir: ${JSON.stringify(join(images, '@{name}'))}
# stellwerk sync places and removes the images.
modify-images: false
auto-clean: false
volumes-dir: ${JSON.stringify(join(volumes, '@{name}'))}
allow-remove-volumes: true
records-dir: ${JSON.stringify(join(volumes, '.lithos'))}

# Each app gets one of these ranges of ${appIdCount} user and group ids.
id-ranges: { first: ${appIdRanges.first}, count: ${appIdRanges.count} }
allow-users: [0-${appIdCount - 1}]
allow-groups: [0-${appIdCount - 1}]
default-user: 1000
default-group: 1000
pids-limit: 4096
require-memory-limit: true

secrets-private-key: ${JSON.stringify(secretsKeyFile)}
secrets-namespaces: ["@{name}"]
allow-environ: true
# Whoever may run programs in a container can read its secrets.
allow-exec: true

door-network:
  # Apps may connect to these ports on all hosts of the cluster.
  host-ports: [${routerPorts.join(', ')}]
  # What an app may name in "reaches".
  allow-networks: [10.0.0.0/8, 100.64.0.0/10, 172.16.0.0/12, 192.168.0.0/16]
  allow-sandboxes: [app@]
`;
}
