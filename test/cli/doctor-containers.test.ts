import { describe, expect, it } from 'vitest';
import { hostFaultFindings } from '../../src/agent/problems/host-faults.ts';
import { parse } from '../../src/base/schema.ts';
import { vaggaFinding } from '../../src/cli/host/doctor/vagga.ts';
import { kernelHasMemoryController, memoryFault } from '../../src/lithos/tree/host-faults.ts';
import { hostFaults } from '../../src/lithos/tree/messages.ts';

describe('a missing memory controller', () => {
  const master = { path: '/etc/lithos/master.yaml', cgroupName: 'lithos.slice', cgroupControllers: [] };
  const whole = { v1: null, v2: 'cpuset cpu io memory pids\n' };

  it('is found with both versions of cgroups', () => {
    expect(kernelHasMemoryController(whole)).toBe(true);
    expect(kernelHasMemoryController({ v1: 'cpu\t0\t80\t1\n', v2: 'cpuset cpu io pids\n' })).toBe(false);
    expect(kernelHasMemoryController({ v1: 'memory\t0\t80\t0\npids\t2\t80\t1\n', v2: null })).toBe(false);
    expect(kernelHasMemoryController({ v1: 'memory\t4\t80\t1\npids\t0\t80\t0\n', v2: null })).toBe(true);
  });

  it('has the fix for its cause', () => {
    expect(memoryFault(master, { v1: null, v2: 'cpu pids' }).fix).toContain('cgroup_enable=memory');
    expect(memoryFault({ ...master, cgroupControllers: ['cpu'] }, whole).fix).toContain('add memory to that list');
    expect(memoryFault({ ...master, cgroupName: null }, whole).detail).toContain('cgroup-name is null');
    expect(memoryFault(master, whole).fix).toContain('delegate the controller');
  });
});

describe('vagga under AppArmor', () => {
  const denied = { failure: 'mount: EACCES', isRestricted: true, label: 'unconfined', withProfile: '/opt/stellwerk' };

  it('cannot work without its profile, and the fix loads the profile for this installation', () => {
    expect(vaggaFinding(denied)).toMatchObject({
      available: false,
      required: true,
      detail: expect.stringContaining('AppArmor restricts user namespaces'),
      fix: expect.stringMatching(/s\|\/usr\/lib\/stellwerk\|\/opt\/stellwerk\|.*apparmor_parser --replace/),
    });
    expect(vaggaFinding({ ...denied, withProfile: null }).fix).toContain('apparmor_restrict_unprivileged_userns=0');
  });

  it('works for root, who gets a warning about other users', () => {
    const finding = vaggaFinding({ ...denied, failure: null });
    expect([finding.available, finding.required]).toEqual([false, undefined]);
  });

  it('is not blamed on AppArmor if the profile is in effect', () => {
    const label = 'stellwerk-vagga (unconfined)';
    expect(vaggaFinding({ ...denied, label, failure: null }).available).toBe(true);
    expect(vaggaFinding({ ...denied, label }).fix).toContain('user.max_user_namespaces');
  });
});

describe('the faults of a host', () => {
  const fault = { feature: 'connection', detail: 'it fails', fix: 'repair it', stopsApps: true };

  it('are errors if they stop apps, and otherwise warnings', () => {
    const faults = [fault, { ...fault, feature: 'vagga', stopsApps: false }];
    const tree = { kind: 'answers', version: '', containers: [], problems: [], faults } as const;
    expect(hostFaultFindings({ tree }).map(({ subject, severity }) => [subject, severity])).toEqual([
      ['connection', 'error'],
      ['vagga', 'warning'],
    ]);
  });

  it('are validated by the tree', () => {
    expect(parse(hostFaults, [{ ...fault, detail: 'it\nfails' }])).toEqual([fault]);
    expect(() => parse(hostFaults, [{ feature: 'vagga' }])).toThrow('0.detail: is missing');
    expect(() => parse(hostFaults, {})).toThrow('expected a list');
  });
});
