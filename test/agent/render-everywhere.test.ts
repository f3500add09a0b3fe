import { describe, expect, it } from 'vitest';
import { renderEverywhere, renderPeerRoute } from '../../src/agent/peers/render-everywhere.ts';
import { type HttpRequest, json } from '../../src/http/route.ts';
import type { OtherNodes } from '../../src/verwalter/api/other-nodes.ts';
import { verwalterRoutes } from '../../src/verwalter/api/routes.ts';
import type { StatusContext, StatusViewer } from '../../src/verwalter/api/status-view.ts';
import type { Member } from '../../src/verwalter/ports.ts';
import type { Verwalter } from '../../src/verwalter/verwalter.ts';

function member(hostname: string, liveness: Member['liveness']): Member {
  return { hostname, addr: `${hostname}:1`, liveness } as Member;
}

function nodeWith(members: readonly Member[]) {
  let rendered = 0;
  const asked: string[] = [];
  const verwalter = {
    forceRender() {
      rendered += 1;
    },
  } as Verwalter;
  const peers = { self: { id: 'a', addr: 'a:1', hostname: 'a', name: 'a' }, members: () => members };
  const http = {
    async postOnce(addr: string, path: string) {
      asked.push(`${addr} ${path}`);
      if (addr.startsWith('deaf')) throw new Error('no answer');
      return 'ok';
    },
  };
  const others: OtherNodes = { askLeader: () => null, renderAll: () => renderEverywhere({ peers, http }) };
  const routes = [
    ...verwalterRoutes(verwalter, {} as StatusContext, {} as StatusViewer, others),
    renderPeerRoute(() => verwalter.forceRender()),
  ];
  const call = (path: string, query = '', principal = 'cluster') => {
    const route = routes.find((each) => each.path === path);
    return route?.handle({ query: new URLSearchParams(query), principal } as HttpRequest);
  };
  return { call, asked, count: () => rendered };
}

describe('a forced render', () => {
  it('concerns only this node unless all hosts are requested', async () => {
    const node = nodeWith([member('b', 'alive')]);
    expect(await node.call('/v1/force_render_all')).toEqual(json('ok'));
    expect([node.count(), node.asked]).toEqual([1, []]);
    expect(await node.call('/v1/force_render_all', 'nodes=all')).toEqual(json({ nodes: { a: 'ok', b: 'ok' } }));
    expect([node.count(), node.asked]).toEqual([2, ['b:1 /v1/peer/force_render_all']]);
  });

  it('reports which nodes have refused it', async () => {
    const node = nodeWith([member('b', 'dead'), member('deaf', 'suspect')]);
    expect(await node.call('/v1/force_render_all', 'nodes=all')).toEqual(
      json({
        nodes: { a: 'ok', b: 'dead', deaf: 'no answer' },
        error: 'not on all hosts: b: dead; deaf: no answer',
      }),
    );
  });

  it('that another host has forwarded is not forwarded again', async () => {
    const node = nodeWith([member('b', 'alive')]);
    expect(await node.call('/v1/peer/force_render_all', 'nodes=all')).toEqual(json('ok'));
    expect([node.count(), node.asked]).toEqual([1, []]);
  });

  it('that only claims to be forwarded is refused', async () => {
    const node = nodeWith([]);
    expect(await node.call('/v1/peer/force_render_all', '', 'loopback')).toMatchObject({ status: 403 });
    expect(node.count()).toBe(0);
  });
});
