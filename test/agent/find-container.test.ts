import { expect, it } from 'vitest';
import { runningContainer } from '../../src/agent/containers/find.ts';
import type { OverviewNode } from '../../src/agent/overview/api.ts';

it('exec asks the named host itself if its report is late', () => {
  const find = (liveness: OverviewNode['liveness']) => {
    const node: Partial<OverviewNode> = { hostname: 'web2', liveness, reachable: false, containers: [] };
    return runningContainer({ nodes: [node as OverviewNode] }, 'shop/web.0', 'web2');
  };
  expect(find('alive')).toMatchObject({ name: 'shop/web.0', node: { hostname: 'web2' } });
  expect(find('dead')).toEqual({ refusal: 'web2 does not answer' });
});
