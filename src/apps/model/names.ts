// How apps and their instances are called in lithos.
import { nginxSandbox } from '../../lithos/daemons/api.ts';

/** Of processes, volumes, stages and the apps that are no stage. */
export const plainNamePattern = /^[a-z0-9](?:[a-z0-9-]{0,30}[a-z0-9])?$/;
/** Also `APP_STAGE`. */
export const appNamePattern = /^(?=.{1,32}$)[a-z0-9](?:[a-z0-9-]*[a-z0-9])?(?:_[a-z0-9](?:[a-z0-9-]*[a-z0-9])?)?$/;
/** Roles of the included scheduler. */
export const reservedAppNames: readonly string[] = ['hosts', 'router'];

export const routerSandbox = nginxSandbox;
/** Containers of an app that the manifest does not name. */
export const reservedProcessNames: readonly string[] = ['prepare', 'run'];

const sandboxPrefix = 'app@';

export function sandboxOf(app: string): string {
  return `${sandboxPrefix}${app}`;
}

export function appOfSandbox(sandbox: string): string | null {
  return sandbox.startsWith(sandboxPrefix) ? sandbox.slice(sandboxPrefix.length) : null;
}

export interface InstanceName {
  /** A process, a job, `prepare` or `run`. */
  readonly process: string;
  readonly release: number;
  readonly index: number;
}

/** Each instance is a lithos process of its own, so that any one can be stopped: `web-r7-2` is `web.2` of release 7. */
export function parseInstance(lithosProcess: string): InstanceName | null {
  const [, process, release, index] = /^(.+)-r(\d+)-(\d+)$/.exec(lithosProcess) ?? [];
  return process === undefined ? null : { process, release: Number(release), index: Number(index) };
}

/** With the name of the app, it must fit into the key of a shared record. */
export const secretNamePattern = /^[A-Za-z_]\w{0,89}$/;
