import { describe, expect, it } from 'vitest';
import { clusterOf } from '../../src/apps/project/stages/select.ts';
import {
  afterContact,
  afterSetup,
  membershipOf,
  nothingKnown,
  withCluster,
  withoutCluster,
} from '../../src/cli/remote/clusters/known.ts';
import { expanded } from '../../src/cli/remote/targets.ts';

const prod = { name: 'prod', hosts: ['a1', 'a2', 'a3'], members: ['1', '2', '3'] };
const known = withCluster(nothingKnown, prod);
const view = (self: string, ids: readonly string[], leaderId: string | null = self) => ({
  self,
  leaderId,
  nodes: ids.map((id) => ({ id })),
});

describe('a setup', () => {
  const setUp = (hosts: readonly string[], former: readonly string[] = [], name?: string, before = known) =>
    afterSetup(before, { hosts, former, name })[0];

  it('makes the first cluster the current one', () => {
    expect(setUp(['a1'], [], undefined, nothingKnown)).toMatchObject({ current: 'default' });
  });

  it('keeps the current cluster when it forms a second one', () => {
    expect(setUp(['b1'], [], 'test')).toMatchObject({ current: 'prod', clusters: [prod, { name: 'test' }] });
  });

  it('adds a host to the cluster of a named member', () => {
    expect(setUp(['a2', 'a4'], ['a2']).clusters).toMatchObject([{ name: 'prod', hosts: ['a2', 'a4', 'a1', 'a3'] }]);
  });

  it('takes a reinstalled host away from its former cluster', () => {
    expect(setUp(['b1', 'a3']).clusters).toMatchObject([
      { name: 'default', hosts: ['b1', 'a3'] },
      { name: 'prod', hosts: ['a1', 'a2'] },
    ]);
  });

  it('keeps the name if all hosts were reinstalled, and forgets their former ids', () => {
    expect(setUp(prod.hosts)).toEqual({ current: 'prod', clusters: [{ ...prod, members: [] }] });
  });

  it('does not take the name of another cluster', () => {
    expect(setUp(['b1'], [], 'prod').clusters).toMatchObject([{ name: 'default', hosts: ['b1'] }, prod]);
  });
});

it('no other cluster becomes the current one by a removal', () => {
  const both = withCluster(known, { name: 'test', hosts: ['b1'], members: [] });
  expect(withoutCluster(both, 'prod').current).toBeNull();
});

describe('a host that answers', () => {
  it.each([
    ['a member if it knows a former member', view('2', ['2', '3', '8']), 'member'],
    ['a member if it was reinstalled and has joined again', view('9', ['1', '9']), 'member'],
    ['doubtful without a leader', view('2', ['1', '2', '3'], null), 'doubtful'],
    ['doubtful if it is alone', view('2', ['2']), 'doubtful'],
    ['a stranger if it knows only strangers', view('2', ['2', '8']), 'stranger'],
    ['a stranger if it was reinstalled as a cluster of its own', view('9', ['9']), 'stranger'],
  ])('is %s', (_, seen, membership) => {
    expect(membershipOf(prod, seen)).toBe(membership);
  });

  it('is a member of a cluster that has grown from that host alone', () => {
    expect(membershipOf({ ...prod, members: ['1'] }, view('1', ['1', '2']))).toBe('member');
  });

  it('comes first from then on', () => {
    expect(afterContact(prod, 'a2', view('2', ['2', '3']))).toEqual({
      ...prod,
      hosts: ['a2', 'a1', 'a3'],
      members: ['2', '3'],
    });
  });
});

describe('cluster in a manifest', () => {
  it.each([
    [['prod'], ['a1', 'a2', 'a3']],
    [['a2'], ['a2', 'a1', 'a3']],
    [
      ['a2', 'b1'],
      ['a2', 'b1'],
    ],
    [['other'], ['other']],
  ])('%j leads to %j', (listed, targets) => {
    expect(expanded(listed, known).targets).toEqual(targets);
  });

  it.each([
    [undefined, 'prod'],
    ['production', 'prod'],
    ['pr-1', 'previews'],
    ['staging', 'test'],
  ])('of the stage %s is %s', (stage, name) => {
    const stages = new Map([
      ['*', { cluster: ['test'] }],
      ['pr-*', { cluster: ['previews'] }],
      ['staging', { cluster: null }],
    ]);
    expect(clusterOf({ cluster: ['prod'], stages }, stage)).toEqual([name]);
  });
});
