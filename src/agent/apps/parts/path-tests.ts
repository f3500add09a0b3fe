// Tests the paths to other hosts in regular rounds.
import { PeerPaths } from '../../../apps/host/paths/peer-paths.ts';
import { type Repeater, repeater } from '../../../base/repeater.ts';
import { roundMs } from '../../../lithos/paths/streak.ts';
import { tcpPortsOf } from '../../options/ports.ts';
import type { AppsContext } from './context.ts';
import type { Hosting } from './hosting.ts';

export interface PathTests {
  readonly paths: PeerPaths;
  readonly pathTests: Repeater;
}

export function startPathTests({ options, lifetime, settings, state }: AppsContext, { host }: Hosting): PathTests {
  const { cluster: peers, http } = options;
  const paths = new PeerPaths({ peers, http, state, host, ports: () => (settings() ? tcpPortsOf(options) : []) });
  const pathTests = repeater(async () => {
    const startMs = performance.now();
    if (settings() !== null) await paths.round();
    return Math.max(0, startMs + roundMs - performance.now());
  }, lifetime.warn);
  pathTests.wake();
  return { paths, pathTests };
}
