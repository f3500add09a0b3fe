import { describe, expect, it } from 'vitest';
import {
  can,
  levelOfHost,
  levelOfVersion,
  ownLevel,
  peerFailure,
  reportedLevel,
} from '../../src/base/host-capabilities.ts';
import { offered, requireCapability } from '../../src/client/capabilities.ts';

it('derives the capabilities from the version of a host', () => {
  const lacks = (version: string) => !can(levelOfVersion(version), 'encrypted-gossip');
  expect(['0.1.0', '0.2.0', '0.2.1', '0.3.0', '0.10.0', '1.2.0'].filter(lacks)).toEqual(['0.1.0', '0.2.0', '0.2.1']);
  expect([levelOfHost({}), levelOfHost({ level: 2 })].map((level) => can(level, 'stages'))).toEqual([false, true]);
});

it('gives a version that adds no capability the level of the release before it', () => {
  expect(['0.3.9', '0.4.0', '0.5.1-rc.1', '0.6.0'].map(levelOfVersion)).toEqual([2, 3, 4, 4]);
  expect([undefined, 'unknown', '0.0.1'].map(levelOfVersion)).toEqual([ownLevel, ownLevel, ownLevel]);
});

it('reports the level and the flag that a released leader reads', () => {
  expect(reportedLevel({ knowsSleep: true, boot: {} })).toEqual({ level: 4, sleeps: true });
  expect(reportedLevel({ knowsSleep: true })).toEqual({ level: 2, sleeps: true });
  expect(reportedLevel(null)).toEqual({ level: 4 });
  expect(reportedLevel({})).toEqual({});
});

it('blames the version of another host only if it lacks the capability', () => {
  const members = [{ addr: 'web2:8379', version: '0.2.0' }];
  expect(peerFailure(members, 'web2:8379', 'snapshots', 'HTTP 404')).toBe(
    'its agent has version 0.2.0, which lacks snapshots; upgrade it to 0.3.0 or newer',
  );
  expect(peerFailure(members, 'web2:8379', 'logs', 'HTTP 404')).toBe('HTTP 404');
});

describe('a command', () => {
  it.each([
    ['cantal/0.2.0', 404, null, 'has version 0.2.0, which lacks the timeline; upgrade it to 0.3.0'],
    ['cantal/0.1.0', 200, '<html>', 'has version 0.1.0, which lacks the timeline'],
    ['cantal/0.4.0', 404, null, 'does not offer the timeline: it probably only monitors'],
    ['nginx', 404, null, 'it is too old, or only monitors'],
    ['cantal/0.4.0', 404, { error: 'nothing at /v1/events; all there is: GET /v1' }, 'it probably only monitors'],
    ['cantal/0.4.0', 404, { error: 'there is no such day' }, /^there is no such day/],
    ['nginx', 404, { error: 'there is no such day' }, /^there is no such day/],
    ['cantal/0.2.0', 401, null, 'name a token'],
  ])('explains the answer of %s with status %i', (server, status, value, text) => {
    expect(() => offered({ status, headers: { server }, value }, 'events')).toThrow(text);
  });

  it('sends no request that an older agent would misread, also behind a proxy', () => {
    const check = (server: string, isAnnounced: boolean) => () =>
      requireCapability({ status: 200, headers: { server }, value: {} }, 'app-silences', isAnnounced);
    expect(check('cantal/0.2.0', false)).toThrow('has version 0.2.0, which lacks silences for one app; upgrade it');
    expect(check('nginx', false)).toThrow('is too old for silences for one app');
    expect(check('cantal/0.3.0', true)).not.toThrow();
    expect(check('nginx', true)).not.toThrow();
  });

  it('takes the value of an agent that offers the route', () => {
    expect(offered({ status: 200, headers: { server: 'cantal/0.3.0' }, value: { a: 1 } }, 'events')).toEqual({ a: 1 });
  });
});
