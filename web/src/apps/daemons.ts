// Each instance of an app is a lithos process of its own. Pages about all roles group them like other daemons.
import { appOfSandbox, parseInstance } from '../../../src/apps/model/names.ts';
import type { Container } from '../client/api.ts';
import { asRecord, type JsonRecord, member } from '../client/json.ts';

/** `shop/web` for the instances of an app, otherwise the name of the process. */
export function daemonOf({ sandbox, process }: Pick<Container, 'sandbox' | 'process'>): string {
  const app = appOfSandbox(sandbox);
  return app === null ? process : appDaemon(app, process);
}

function appDaemon(app: string, process: string): string {
  return `${app}/${parseInstance(process)?.process ?? process}`;
}

export function isApp(role: unknown): boolean {
  return member(member(role, 'frontend'), 'kind') === 'app';
}

/** The `daemons` of a role on one node. Apps and the router have no such key, so it is derived for them. */
export function daemonsOn(data: unknown, name: string, ofNode: unknown): JsonRecord {
  const role = member(member(data, 'roles'), name);
  if (member(role, 'template') === 'stellwerk/router')
    return Object.keys(asRecord(member(role, 'sites'))).length > 0 ? { nginx: { instances: 1 } } : {};
  if (!isApp(role)) return asRecord(member(ofNode, 'daemons'));
  const daemons: Record<string, { readonly instances: number }> = {};
  for (const process of Object.keys(asRecord(member(ofNode, 'processes')))) {
    const daemon = appDaemon(name, process);
    daemons[daemon] = { instances: (daemons[daemon]?.instances ?? 0) + 1 };
  }
  return daemons;
}
