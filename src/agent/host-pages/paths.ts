// What the pages of one host may read through another host. The web UI imports this file too.
import type { Method } from '../../http/route.ts';

export const relayPrefix = '/v1/hosts/';

/**
 * A relayed request is signed with the cluster key, which also opens the routes between agents. So only these paths
 * are relayed, and each of their routes must have the access `read`.
 */
const readable: Readonly<Partial<Record<Method, readonly RegExp[]>>> = {
  GET: [
    /^\/(v1|status|all_processes|all_sockets|all_peers|remote_stats)$/,
    /^\/v1\/(metrics|metric_names|anomalies|top|top\/history|peers|overview|status|election)$/,
    /^\/v1\/(backups|diff|scheduler_debug_info|sync|sync\/transfers)$/,
    /^\/v1\/(schedule|recordings|log)(\/.+)?$/,
    /^\/v1\/(backup|explain|sync\/image)\/.+$/,
  ],
  POST: [/^\/query$/],
};

export const relayedStreams: readonly string[] = ['/v1/stream', '/v1/live'];

/** `path` has no query. */
export function isRelayed(method: Method, path: string): boolean {
  return readable[method]?.some((pattern) => pattern.test(path)) === true;
}

/** The query parameter that replaces the header Range, because equal URLs share one answer. */
export const rangeParameter = 'bytes';
