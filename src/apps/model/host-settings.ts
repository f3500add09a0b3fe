import { isObject, type JsonObject } from '../../base/json.ts';

/** machine/apps.yaml of the config folder, which `stellwerk setup` writes. Templates see it as `machine.apps`. */
export interface HostSettings {
  /** The folder of the share /apps. */
  readonly images: string;
  /** Contains APP/VOLUME. */
  readonly volumes: string;
  /** Belongs to the agent: keep-apps, keep-releases and router/. */
  readonly state: string;
  /** The public key for secrets, as a line in the format of OpenSSH. */
  readonly secrets_key: string;
  /** Absent: this host has no router. */
  readonly router?: RouterSettings;
  /** Its connections to other hosts use WireGuard. */
  readonly tunnel?: true;
  readonly acme?: { readonly url?: string; readonly roots?: string };
}

export interface RouterSettings {
  /** Path of the program. */
  readonly nginx: string;
  readonly http: number;
  readonly https: number;
  /** Addresses and networks. */
  readonly trusted_proxies: readonly string[];
  /** Further ports, which require the PROXY protocol. */
  readonly proxy_protocol?: { readonly http: number; readonly https: number };
}

/** Whether visitors come through an HTTP proxy. Such a proxy usually terminates TLS, and has the usual port. */
export function isFronted(router: Pick<RouterSettings, 'trusted_proxies' | 'proxy_protocol'> | undefined): boolean {
  return router !== undefined && router.trusted_proxies.length > 0 && router.proxy_protocol === undefined;
}

export function portsOfRouter({ http, https, proxy_protocol: more }: RouterSettings): readonly number[] {
  return [http, https, ...(more === undefined ? [] : [more.http, more.https])];
}

/** Null: this host is not set up for apps. */
export function hostSettingsOf({ apps }: JsonObject): HostSettings | null {
  if (!isObject(apps)) return null;
  const isComplete = [apps.images, apps.volumes, apps.state, apps.secrets_key].every(
    (each) => typeof each === 'string',
  );
  return isComplete ? (apps as unknown as HostSettings) : null;
}
