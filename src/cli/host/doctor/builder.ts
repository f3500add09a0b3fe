import { lackOf } from '../../../features/builder/service/lack.ts';
import type { Finding } from './finding.ts';

/** Whether this host could take builds. The cluster decides whether it does. */
export function builderFinding(): Finding {
  const feature = 'builder';
  const lack = lackOf('deploy');
  if (lack !== null) return { feature, available: false, detail: `this host cannot build: ${lack}` };
  const ofGit = lackOf('git');
  if (ofGit !== null) return { feature, available: false, detail: `this host cannot take a push: ${ofGit}` };
  return { feature, available: true, detail: 'this host has what builds and pushes need' };
}
