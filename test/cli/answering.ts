import { vi } from 'vitest';
import type { Report } from '../../src/apps/deployment/report.ts';
import type { Cluster } from '../../src/client/cluster.ts';

/** A session for the app shop, whose agent has a fixed answer for each path. */
export function answering(answers: Readonly<Record<string, unknown>>) {
  const reply = async (path: string) => {
    const value = answers[path.replace(/\?.*/, '')];
    return { status: value === undefined ? 404 : 200, value };
  };
  const warn = vi.fn<(text: string) => void>();
  const cluster = { get: reply, post: reply, user: 'ada' } as unknown as Cluster;
  return { app: 'shop', cluster, report: { warn } as unknown as Report, warnings: () => warn.mock.calls.flat() };
}
