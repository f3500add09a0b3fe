import type { Repeater } from '../../../base/repeater.ts';
import type { Standbys } from '../../../features/sites/standby/start.ts';
import type { Hosting } from './hosting.ts';
import type { PathTests } from './path-tests.ts';
import type { ReleaseAccess } from './release-access.ts';
import type { Routing } from './routing.ts';
import type { Volumes } from './volumes.ts';

/** All parts of apps in the agent, when they have started. */
export interface Parts extends Routing, Hosting, Volumes, ReleaseAccess, PathTests {
  readonly standbys: Standbys;
  readonly loop: Repeater;
}
