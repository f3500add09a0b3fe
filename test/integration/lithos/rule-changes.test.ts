import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, it, onTestFinished } from 'vitest';
import type { DoorTable } from '../../../src/lithos/doors/api.ts';
import { addressAt, type Lease, noRun } from '../../../src/lithos/doors/lease.ts';
import { reuseByRounds } from '../../../src/lithos/doors/reuse.ts';
import { type RulesetInput, rulesetOf } from '../../../src/lithos/doors/ruleset.ts';
import { messagesIn } from '../../../src/lithos/netlink/message.ts';
import { nftTable } from '../../../src/lithos/netlink/nft-table.ts';
import { openNetlink } from '../../../src/lithos/netlink/socket.ts';
import { missingPrograms, skipped } from '../../support/skipped.ts';

const obstacle = process.getuid?.() === 0 ? missingPrograms('nft', 'unshare', 'nsenter') : 'needs root';

/** One instance of each of these apps. */
function hostWith(apps: readonly number[], shut: readonly number[] = []): RulesetInput {
  const doors = apps.map((app) => ({
    port: 20_000 + app,
    sandbox: `app@${app}`,
    name: 'web',
    remote: { '10.0.0.2': 1 },
  }));
  const table: DoorTable = { version: '', hosts: ['10.0.0.2'], doors };
  const leases = apps.map((app): Lease => {
    const door = { port: 20_000 + app, target: 80, drainMs: 0 };
    return {
      ...{ name: `app@${app}/web.0`, sandbox: `app@${app}`, link: `lithos-${app}`, address: addressAt(app), ...noRun },
      wish: { door, doors: [`app@${app + 1}/web`], networks: [], hostPorts: [], resolvConf: 'file' },
      ...{ isAlive: true, isOpen: !shut.includes(app), port: 80 },
    };
  });
  return { table, leases, resolvers: new Map([['file', []]]), uplinks: [] };
}

async function kernelTable() {
  const holder = spawn('unshare', ['--net', 'sh', '-c', 'echo; exec cat']);
  await once(holder.stdout, 'data');
  const netlink = openNetlink('netfilter', holder.pid);
  onTestFinished(() => {
    netlink.close();
    holder.kill();
  });
  const own = {
    messages: 0,
    /** The chains in a fixed order. */
    listed: () =>
      execFileSync('nsenter', [`--target=${holder.pid}`, '--net', 'nft', 'list', 'ruleset'], { encoding: 'utf8' })
        .replace(/\n}\n$/, '')
        .split('\n\n')
        .sort(),
    ...nftTable(
      {
        ...netlink,
        ask(step, request, tolerated) {
          own.messages += messagesIn(request).length;
          return netlink.ask(step, request, tolerated);
        },
      },
      'lithos',
    ),
  };
  return own;
}

it.skipIf(skipped(obstacle === null, 'changes of the packet filter', obstacle ?? ''))(
  'writes only the rules of the app that has changed, with the result of writing all of them',
  async () => {
    const all = Array.from({ length: 60 }, (_, index) => index + 1);
    const without = (app: number) => all.filter((each) => each !== app);
    const [changed, fresh] = [await kernelTable(), await kernelTable()];
    const nextRound = reuseByRounds();
    changed.apply(rulesetOf(hostWith(all), nextRound()));
    expect(changed.messages).toBeGreaterThan(1_000);
    const steps = [without(30), all, without(1), all, without(60), all].map((apps) => hostWith(apps));
    for (const input of [...steps, hostWith(all, [7]), hostWith(all)]) {
      changed.messages = 0;
      changed.apply(rulesetOf(input, nextRound()));
      expect(changed.messages).toBeLessThan(60);
      fresh.remove();
      fresh.apply(rulesetOf(input));
      expect(changed.listed()).toEqual(fresh.listed());
    }
    expect(changed.isCurrent()).toBe(true);
  },
);
