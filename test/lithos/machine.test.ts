import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { otherHosts } from '../../src/agent/peers/other-hosts.ts';
import { type CopyFacts, copyLines, roleOfCopy } from '../../src/cli/host/setup/copy-plan.ts';
import { answerAt } from '../../src/lithos/machine/answers.ts';
import { machineGuard } from '../../src/lithos/machine/guard.ts';
import { differenceOf, type MachineRecord, machineFile, machineText } from '../../src/lithos/machine/record.ts';

const top = mkdtempSync(join(tmpdir(), 'machine-'));
afterAll(() => rmSync(top, { recursive: true }));

const record: MachineRecord = {
  ...{ machineId: 'one', address: '192.0.2.2', hardware: ['mac', 'uuid'], members: [] },
  host: { id: 'one', hostname: 'web2', addr: '192.0.2.2:8379' },
};
const machine = (machineId: string, ip: string, ...hardware: string[]) => ({
  ...{ machineId, hardware },
  hasAddress: (each: string) => each === ip,
});

it.each([
  ['the same machine', machine('one', '192.0.2.2', 'mac', 'uuid'), false],
  ['one with another address', machine('one', '192.0.2.9', 'mac'), false],
  ['one with another interface', machine('one', '192.0.2.9', 'uuid'), false],
  ['a disk in a new chassis', machine('one', '192.0.2.2', 'other'), false],
  ['a clone with the same id', machine('one', '192.0.2.9', 'other'), true],
  ['a clone with another id', machine('two', '192.0.2.2', 'mac'), true],
])('%s is a copy: %s', (_, present, isCopy) => {
  expect(differenceOf(record, present) !== null).toBe(isCopy);
});

it('behind a NAT, the same private address does not make a machine the original', () => {
  const behind = { ...record, host: { ...record.host, addr: '203.0.113.2:8379' } };
  expect(['mac', 'other'].map((mac) => differenceOf(behind, machine('one', '192.0.2.2', mac)) === null)).toEqual([
    true,
    false,
  ]);
});

describe('the guard of the tree', () => {
  function host(text: string) {
    const folder = mkdtempSync(join(top, 'host-'));
    writeFileSync(machineFile(folder), text);
    const [state, warnings] = [{ present: machine('one', '', 'other') }, [] as string[]];
    const master = { processesDir: folder, runtimeDir: folder };
    const start = () =>
      machineGuard({ master, warn: (line) => warnings.push(line), machine: () => state.present, againMs: 1 });
    return { state, warnings, start };
  }

  it('waits for a late interface, and then trusts the machine until the next boot', async () => {
    const { state, warnings, start } = host(machineText(record));
    const guard = start();
    expect(warnings).toEqual([
      expect.stringMatching(/copy of the disk of web2.*lacks the address 192.0.2.2.*stellwerk setup/),
    ]);
    state.present = machine('one', '192.0.2.2');
    await new Promise<void>((resolve) => guard.onKnown(resolve));
    state.present = machine('one', '');
    expect([guard.doubt(), start().doubt()]).toEqual([null, null]);
  });

  it('reports a damaged record, and lets the host start', () => {
    const { warnings, start } = host('{"version": 1}');
    expect([start().doubt(), warnings]).toEqual([null, [expect.stringContaining('.machine.json')]]);
  });
});

it('a port that refuses shows a running machine too', async () => {
  const server = createServer((socket) => socket.on('error', () => {}));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const addr = `127.0.0.1:${(server.address() as { port: number }).port}`;
  expect(await answerAt(addr)).toBe('open');
  await new Promise((resolve) => server.close(resolve));
  expect(await answerAt(addr)).toBe('refused');
});

it('the record has the hosts that gossip has not heard since the start of the agent', () => {
  const hosts = {
    a: { id: 'a', address: '192.0.2.1' },
    b: { id: 'b', address: '192.0.2.2' },
    c: { id: 'c', address: '192.0.2.3' },
  };
  const peers = { self: { id: 'a', addr: '192.0.2.1:8379' }, members: () => [{ id: 'b', addr: '192.0.2.2:9000' }] };
  expect(otherHosts({ hosts } as never, peers as never).map(({ addr }) => addr)).toEqual([
    '192.0.2.2:9000',
    '192.0.2.3:8379',
  ]);
});

describe('setup on a copy', () => {
  const facts: CopyFacts = {
    ...{ original: record.host, answer: null, member: '192.0.2.1:8379', hostname: 'web4' },
    ...{ mayRun: false, hasSameId: true, given: undefined, address: undefined },
  };

  it.each<[Partial<CopyFacts>, string]>([
    [{ answer: 'open' }, 'new'],
    [{ given: 'new' }, 'new'],
    [{ given: 'replacement', member: undefined }, 'replacement'],
    [{ hostname: 'web2', address: '192.0.2.9' }, 'same'],
  ])('takes %j for the role %s', (more, role) => {
    expect(roleOfCopy({ ...facts, ...more })).toBe(role);
  });

  it.each<[Partial<CopyFacts>, RegExp]>([
    [{}, /Nothing was changed.*--as new.*--as replacement/s],
    [{ hostname: 'web2', address: '192.0.2.9', answer: 'refused' }, /Choose/],
    [{ answer: 'open', given: 'replacement' }, /still runs at 192.0.2.2:8379/],
    [{ answer: 'refused', mayRun: true, given: 'replacement' }, /may still run its programs/],
    [{ answer: 'open', hostname: 'web2' }, /hostnamectl set-hostname/],
    [{ given: 'new', member: undefined }, /no host of the cluster of web2 answers/],
  ])('refuses %j', (more, text) => {
    expect(() => roleOfCopy({ ...facts, ...more })).toThrow(text);
  });

  it('says what happens to the volumes', () => {
    expect(copyLines('new', 'web2', ['book/data'])[1]).toMatch(/book\/data.*old copies/);
    expect(copyLines('replacement', 'web2', ['book/data'])[1]).toMatch(/book\/data.*the process waits/);
  });
});
