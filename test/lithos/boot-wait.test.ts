import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, describe, expect, it } from 'vitest';
import { parse } from '../../src/base/schema.ts';
import { admissionOf } from '../../src/lithos/floating/admission.ts';
import { confirmationWait } from '../../src/lithos/supervise/confirmation.ts';
import { confirmation as confirmationSchema } from '../../src/lithos/tree/messages.ts';

const top = mkdtempSync(join(tmpdir(), 'boot-wait-'));
afterAll(() => rmSync(top, { recursive: true }));

function host() {
  const processesDir = mkdtempSync(join(top, 'host-'));
  const runtimeDir = join(processesDir, 'run');
  const others = { found: null as string | null };
  function startTree(limitMs = 600_000, booted = Promise.resolve()) {
    const seen: string[] = [];
    const log = { info: () => {}, warn: (text: string) => void seen.push(text) };
    const dispatch = ({ kind }: { kind: string }) => void seen.push(kind);
    const wait = confirmationWait({ master: { processesDir, runtimeDir }, log, nowMs: Date.now }, dispatch, {
      limitMs,
      endOfBoot: () => booted,
      company: async () => others.found,
    });
    wait.start();
    return { ...wait, seen };
  }
  function boot(limitMs?: number, booted?: Promise<void>) {
    rmSync(runtimeDir, { recursive: true, force: true });
    mkdirSync(runtimeDir);
    return startTree(limitMs, booted);
  }
  return { boot, startTree, others, folders: { processesDir, runtimeDir } };
}

describe('the wait for a confirmation', () => {
  it('follows a boot only while an agent asks for it', () => {
    const { boot } = host();
    const first = boot();
    expect(first.seen).toEqual([]);
    first.confirm({ waitsAtBoot: true });
    const second = boot();
    second.confirm({ waitsAtBoot: false });
    expect(second.seen).toEqual(['booted', 'confirmed']);
    expect(boot().seen).toEqual([]);
  });

  it('continues after a restart of the tree, but does not begin again once it has ended', () => {
    const { boot, startTree } = host();
    boot().confirm({ waitsAtBoot: true });
    boot().close();
    const next = startTree();
    expect(next.seen).toEqual(['booted']);
    next.confirm({ waitsAtBoot: true });
    expect(startTree().seen).toEqual([]);
  });

  it('ends with a warning at its limit, which counts from the end of the boot', async () => {
    const { boot, startTree } = host();
    boot().confirm({ waitsAtBoot: true });
    let endBoot = () => {};
    const { seen } = boot(
      1,
      new Promise((resolve) => {
        endBoot = resolve;
      }),
    );
    await sleep(20);
    expect(seen).toEqual(['booted']);
    endBoot();
    await expect.poll(() => seen).toEqual(['booted', expect.stringContaining('start anyway'), 'confirmed']);
    expect(startTree().seen).toEqual([]);
  });

  it('has no limit once the agent has called the configs outdated', async () => {
    const { boot } = host();
    boot().confirm({ waitsAtBoot: true });
    const tree = boot(1);
    // The limit has begun by then, but no timer has run.
    await Promise.resolve();
    tree.refuse();
    await expect.poll(() => tree.seen).toHaveLength(2);
    await sleep(20);
    expect([tree.status().isRefused, tree.seen]).toEqual([
      true,
      ['booted', expect.stringContaining('without a limit')],
    ]);
    tree.confirm({ waitsAtBoot: true });
    expect([tree.status().isRefused, tree.seen.at(-1)]).toEqual([undefined, 'confirmed']);
  });

  it('has no limit while the host reaches another one, also after a restart of the tree', async () => {
    const { boot, startTree, others } = host();
    boot().confirm({ waitsAtBoot: true });
    others.found = 'web2 answers';
    boot(1).close();
    const tree = startTree(1);
    await expect.poll(() => tree.status().obstacle).toBe('web2 answers');
    await sleep(20);
    expect(tree.seen).not.toContain('confirmed');
    others.found = null;
    await expect.poll(tree.status).toEqual({ isWaiting: false, waitsAtBoot: true, isAlone: true });
  });

  it('ends on request, and the host competes for all floating addresses only after a confirmation', () => {
    const { boot, folders } = host();
    boot().confirm({ waitsAtBoot: true });
    const tree = boot();
    const after = (act: () => void) => {
      act();
      return admissionOf(folders, null);
    };
    const acts = [() => {}, tree.overrule, tree.refuse, () => tree.confirm({ waitsAtBoot: true }), tree.refuse];
    expect(acts.map(after)).toEqual(['unanswered', 'unanswered', 'none', 'all', 'all']);
    expect(tree.seen.indexOf('confirmed')).toBe(2);
    expect(admissionOf(folders, 'a copy')).toBe('none');
  });

  it('refuses a confirmation without the setting', () => {
    expect(() => parse(confirmationSchema, {})).toThrow('waitsAtBoot: is missing');
  });
});
