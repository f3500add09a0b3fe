// What the hosts of a model cluster report about themselves. Unlike the routes of apps, these are part of the model.
import type { Overview, OverviewNode } from '../../src/agent/overview/api.ts';
import type { VolumesView } from '../../src/apps/storage/model/view.ts';
import { hashJson } from '../../src/base/canonical-json.ts';
import { version } from '../../src/base/version.ts';
import { type HttpRequest, json, type Route } from '../../src/http/route.ts';
import type { Schedule } from '../../src/verwalter/schedule/schedule.ts';
import type { ModelCluster } from './model-cluster.ts';
import type { ModelUploads } from './model-uploads.ts';

export function scheduleOf({ parents: [data], nowMs, leader }: ModelCluster): Schedule | null {
  return data === undefined ? null : { data, hash: hashJson(data), timestamp: nowMs, origin: leader };
}

export function reportRoutes(
  model: ModelCluster,
  uploads: ModelUploads,
  volumes: (app: string | null) => VolumesView,
): readonly Route[] {
  const answers: Readonly<Record<string, (request: HttpRequest) => unknown>> = {
    '/v1/ready': () => ({ ready: true }),
    '/v1/schedule': () => scheduleOf(model),
    '/v1/drained': () => ({}),
    '/v1/overview': () => overviewOf(model),
    '/v1/ingress': () => ({ routers: [], addresses: [], providers: [], dns: null, domains: [], publicKey: null }),
    '/v1/sync/ready': () => uploads.placed(),
    '/v1/volumes': ({ query }) => volumes(query.get('app')),
  };
  return Object.entries(answers).map(([path, answer]) => ({
    method: 'GET',
    path,
    access: 'read',
    summary: 'from the model',
    handle: (request) => json(answer(request)),
  }));
}

/** It lists no containers and no problems. */
function overviewOf(model: ModelCluster): Overview {
  const { leader, nowMs, hosts, state } = model;
  const schedule = scheduleOf(model);
  const nodes = [...hosts].map(([hostname, { isDead, serial }]): OverviewNode => {
    const hash = serial === state.serial ? (schedule?.hash ?? null) : null;
    return {
      ...{ id: hostname, hostname, addr: `${hostname}:8379`, version, leader: hostname === leader },
      ...{ liveness: isDead ? 'dead' : 'alive', reachable: !isDead, treeRunning: !isDead },
      ...{ scheduleHash: hash, renderedHash: hash, scheduleTimestamp: null, failedRoles: [], errors: [] },
      ...{ scanMs: null, cpuShare: null, memoryUsedBytes: null, memoryTotalBytes: null, containers: [] },
      ...{ sandboxes: {}, held: null },
    };
  });
  return {
    now: nowMs,
    self: leader,
    clusterName: 'default',
    version,
    leaderId: leader,
    epoch: 1,
    nodes,
    problems: [],
    schedule,
  };
}
