// `input.hosts[HOSTNAME]` of the scheduler. Absent fields are nil in Lua.

import type { Cause, Misfit } from '../../base/codes.ts';
import type { PublishingStatus } from '../../lithos/doors/api.ts';
import type { VolumeCopy, VolumeIdentity } from '../../lithos/volumes/record.ts';
import type { LogFacts } from './durability.ts';
import type { ComparisonFacts, RiseFacts } from './feedback.ts';
import type { Branch } from './lineage.ts';
import type { Observation } from './presence.ts';
import type { StandbyFacts } from './standby.ts';
import type { WrittenContent } from './state.ts';
import type { OrderReport } from './volume-orders.ts';
import type { StopRequest } from './volume-state.ts';

type Table<T> = Readonly<Record<string, T>>;

export interface HostFacts {
  /** Tells apart two hosts with one name. */
  readonly id: string;
  readonly cpu: number;
  readonly memory: number;
  readonly labels: Table<string>;
  /** It may lead, and has a scheduler other than the included one. */
  readonly own_scheduler: boolean;
  /** Absent: the host is not set up for apps. */
  readonly apps?: AppFacts | undefined;
  /** Only of the leader, and only if its site has accepted another one or has a pair. */
  readonly standby?: StandbyFacts | undefined;
}

export interface AppFacts {
  readonly address: string;
  /** The HTTP port of its router. */
  readonly router: number | undefined;
  /** The HTTPS port of its router. */
  readonly https?: number | undefined;
  /** `proxiesText` of the proxies that its router trusts. */
  readonly proxies?: string | undefined;
  /** `isFronted` of its router. */
  readonly fronted?: true | undefined;
  /** It is set up with a certificate authority. */
  readonly acme?: true | undefined;
  /** The names, also wildcards, for which an administrator has added a certificate that is valid now. */
  readonly certified?: Table<true> | undefined;
  /** `amd64` or `arm64`. */
  readonly architecture: string;
  /** Another architecture whose programs it starts in an emulator. */
  readonly emulated?: string | undefined;
  /** Its sandbox for apps does not allow the image mode. */
  readonly strict?: true | undefined;
  /** The ports that apps may publish, and those in use. Absent without a router, or while the tree does not answer. */
  readonly publishing?: Pick<PublishingStatus, 'allowed' | 'used'> | undefined;
  /** Absent: it is set up without a tunnel. */
  readonly tunnel?: TunnelFacts | undefined;
  /** By the name of a host that gossip has lost. Recorded rounds and the hosts of the preceding release have this key. */
  readonly sightings: Table<Observation>;
  /** Why it cannot start apps. */
  readonly problem: string | undefined;
  /** The newest serial of the state that is in effect in the tree's doors, its process configs and the router. */
  readonly applied: { readonly doors: number; readonly roles: number; readonly routes: number };
  /** Set while only the static files of some apps hold back `applied.routes`. The serial is in effect for all others. */
  readonly partlyRouted?: { readonly serial: number; readonly except: Table<boolean> } | undefined;
  /** By `APP/LITHOS-PROCESS`. Absent while the tree does not answer. */
  readonly instances: Table<InstanceFacts> | undefined;
  /** By `APP/VOLUME`. Absent while the tree does not answer, and then `instances` is absent too. */
  readonly volumes: Table<VolumeCopy> | undefined;
  /** Absent while no keeper answers. */
  readonly keeper?: KeeperFacts | undefined;
  /** Present until the backup has read the volumes, or has given up. */
  readonly backup_stop?: StopRequest | undefined;
  /** The host is about to be switched off or rebooted. */
  readonly shutting_down?: true | undefined;
  /** The cluster is a drill, which runs no jobs. */
  readonly drill?: true | undefined;
  /** The leases of volumes with `failover: auto` that its tree has now. */
  readonly leases?: Table<true> | undefined;
  /** By `APP/VOLUME`, for the volumes with `durability`. */
  readonly logs?: Table<LogFacts> | undefined;
  /** By `APP/PROCESS`, while an update watches the app. */
  readonly requests: Table<RequestCounts>;
  /** By `APP/PROCESS`, for the processes that follow a target. Absent if there is none. */
  readonly load?: Table<ProcessLoad> | undefined;
  /** By `APP/PROCESS`, while the instances answer differently. */
  readonly comparisons?: Table<ComparisonFacts> | undefined;
  /** By `APP/PROCESS`, while it has more errors than before a recent update. */
  readonly rises?: Table<RiseFacts> | undefined;
  /** The apps with a recent update whose errors may come from a broken path of this host. */
  readonly cut_off?: Table<true> | undefined;
  /** Bytes that new images may use. */
  readonly disk: number | undefined;
  /** Why an image `APP/ID` does not arrive. */
  readonly refused_images: Table<string>;
  /** The revision of each app for which its volumes were deleted. */
  readonly wiped: Table<number>;
  /** Sandboxes that are not apps. */
  readonly sandboxes: Table<true>;
}

export interface TunnelFacts {
  /** The public key. Absent while the tree has no tunnel. */
  readonly key?: string | undefined;
  /** Its address in the tunnel, if it has had a handshake with all living hosts that have one. */
  readonly ready?: string | undefined;
}

export interface KeeperFacts {
  /** Why the host can neither take nor receive snapshots. */
  readonly obstacle?: string | undefined;
  readonly unmounted?: true | undefined;
  /** By `APP/VOLUME`. */
  readonly volumes: Table<StoredFacts>;
  /** Without it, a leader of the preceding release asks for no `inspection` of a volume. */
  readonly verifies?: true;
  /** By the token of an open order. */
  readonly orders?: Table<OrderReport> | undefined;
}

export interface StoredFacts {
  /** Why its live folder cannot have snapshots. */
  readonly obstacle?: string | undefined;
  /** Their ids, separated by spaces. A text is much cheaper for the scheduler than a list. */
  readonly snapshots: string;
  /** The copies that this host keeps. There are two while a new one replaces the last. */
  readonly replicas?: readonly Replica[] | undefined;
  /** The copies with a damaged file. They are not among `replicas`. */
  readonly damaged_replicas?: readonly Replica[] | undefined;
  /** Those of `snapshots` that have a damaged file, in the same form. */
  readonly damaged_snapshots?: string | undefined;
  /** The live folder has a damaged file. */
  readonly damaged?: true | undefined;
  /** The token of the last `inspection` that this host has completed. */
  readonly inspected?: string | undefined;
  /** The hosts whose copy of this host's volume has fallen behind. */
  readonly behind?: Table<true> | undefined;
  /** Present while no program has had the live folder since the boot. */
  readonly verdicts?: Verdicts | undefined;
  /** Of the last snapshot of the live folder. */
  readonly history?:
    | { readonly generation: number; readonly number?: number; readonly branches: readonly Branch[] }
    | undefined;
  /** The last volume that was removed under this name, while its snapshots are kept. */
  readonly removed?: { readonly at: number; readonly id?: string; readonly generation?: number } | undefined;
  /** The answer to `saving` of an update. `is_unused`: the volume has no folder, and so nothing to save. */
  readonly saved?:
    | { readonly label: string; readonly snapshot?: string; readonly failure?: string; readonly is_unused?: true }
    | undefined;
  /** The end of this host's work for a phase of a move. */
  readonly sent?: SentFacts | undefined;
  /** Why the keeper does not promote this generation. */
  readonly refused?: { readonly generation: number; readonly text: string } | undefined;
}

export interface Verdicts {
  readonly generation: number;
  /** What the hosts of its copies have said about the live folder. */
  readonly copies: Table<'accepted' | 'ahead'>;
  /** Whether a copy or the witness rules out a reset. Absent: that is still open. */
  readonly files?: 'checked' | 'unchecked' | undefined;
}

export interface Replica extends VolumeIdentity {
  readonly snapshot: string;
  /** It has all writes up to this time. Copies with the same time belong together. */
  readonly at: number;
}

export interface SentFacts {
  readonly token: string;
  readonly phase: 'copy' | 'stop';
  /** After the phase `stop`: the snapshot on the target, and `used` of the folder from which it was taken. */
  readonly snapshot?: string | undefined;
  readonly used?: number | undefined;
  readonly failure?: string;
}

export interface InstanceFacts {
  /** It gets requests, or has no port and runs. */
  readonly ready?: true | undefined;
  /** It has `restart: on-failure`, and has exited with 0. */
  readonly finished?: true;
  /** Since when it sleeps. It counts as ready, and this lasts until it has woken or failed to. */
  readonly asleep?: number;
  /** It has been waking for more than a moment. */
  readonly waking?: true;
  /** Why its host cannot let it sleep. */
  readonly sleep_obstacle?: string;
  readonly port?: number | undefined;
  /** The port in PORT, if the program listens on it and on others, or the one of `otherPorts` that speaks HTTP. The scheduler then fixes the door to it. */
  readonly target?: number;
  /** Of the last check of a path that it has passed. */
  readonly status?: number | undefined;
  /** Where that answer redirects to. */
  readonly location?: string | undefined;
  /** Of its container, while that runs. */
  readonly address?: string;
  /** The other ports of a ready instance, as `53/udp`. */
  readonly ports?: readonly string[];
  /** What is wrong, as the rest of a sentence about the instance. */
  readonly detail?: string | undefined;
  readonly cause?: Cause | undefined;
  readonly misfit?: Misfit | undefined;
  /** It was ready, and has failed three checks in a row. */
  readonly failing?: true | undefined;
  /** Waiting does not help. */
  readonly fatal?: true | undefined;
  /** It runs on an image that was damaged and is repaired now. With `fatal`: its image is still damaged. */
  readonly damaged_image?: true;
  /** `files.run` of the instance, once its former run has ended. */
  readonly run?: number;
  /** Absent: the state of the instance is right, or its files are not known yet. */
  readonly written?: WrittenContent;
  readonly ends?: number;
  readonly last_end?: string;
  /** Of `last_end`, or of a `result` that is a failure. */
  readonly end_cause?: Cause | undefined;
  /** Of a job that has ended. */
  readonly result?: { readonly ok: boolean; readonly text: string };
}

export interface RequestCounts {
  readonly since: number;
  readonly requests: number;
  readonly errors: number;
  readonly requests_before: number;
  readonly errors_before: number;
  /** `Requests` describes these. */
  readonly timeouts: number;
  readonly accepted: number;
  readonly refused: number;
  readonly accepted_before: number;
  readonly refused_before: number;
}

export interface ProcessLoad {
  /** Per second, of this host's router. */
  readonly requests?: Load;
  /** In cores. */
  readonly cpu?: Load;
  readonly metric?: Load;
  /** The values of the metric are added. Otherwise the highest one counts. */
  readonly adds?: true;
}

/** A host's share of the load of a process. The hosts keep the past, so that a new leader knows it at once. */
export interface Load {
  /** The mean of the last seconds. */
  readonly now: number;
  /** The mean of the last half minute. */
  readonly mean: number;
  /** The highest load of the last minutes that would make a process grow. Absent: some of that time is unknown. */
  readonly peak?: number;
  /** The last sample lacks an instance, so the figures are too low. */
  readonly partial?: true;
}
