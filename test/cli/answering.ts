import { Report } from '../../src/apps/deployment/report.ts';
import type { Cluster } from '../../src/client/cluster.ts';

/** A session for the app shop, whose agent has a fixed answer for each path. */
export function answering(answers: Readonly<Record<string, unknown>>) {
  const reply = async (path: string) => {
    const value = answers[path.replace(/\?.*/, '')];
    return { status: value === undefined ? 404 : 200, value };
  };
  const cluster = { get: reply, post: reply, user: 'ada' } as unknown as Cluster;
  return { app: 'shop', cluster, report: new Report({ write() {} }), options: { json: false, wait: true } };
}
