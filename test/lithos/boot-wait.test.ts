import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { confirmationWait } from '../../src/lithos/supervise/confirmation.ts';
import { parseConfirmation } from '../../src/lithos/tree/boot-wait.ts';

const top = mkdtempSync(join(tmpdir(), 'boot-wait-'));
afterAll(() => rmSync(top, { recursive: true }));

function host() {
  const processesDir = mkdtempSync(join(top, 'host-'));
  const runtimeDir = join(processesDir, 'run');
  function startTree(limitMs = 600_000) {
    const seen: string[] = [];
    const log = { info: () => {}, warn: (text: string) => void seen.push(text) };
    const dispatch = ({ kind }: { kind: string }) => void seen.push(kind);
    const wait = confirmationWait({ master: { processesDir, runtimeDir }, log, nowMs: Date.now }, dispatch, limitMs);
    wait.start();
    return { ...wait, seen };
  }
  function boot(limitMs?: number) {
    rmSync(runtimeDir, { recursive: true, force: true });
    mkdirSync(runtimeDir);
    return startTree(limitMs);
  }
  return { boot, startTree };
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

  it('ends at its limit with a warning', async () => {
    const { boot, startTree } = host();
    boot().confirm({ waitsAtBoot: true });
    const { seen } = boot(1);
    await expect.poll(() => seen).toEqual(['booted', expect.stringContaining('start anyway'), 'confirmed']);
    expect(startTree().seen).toEqual([]);
  });

  it('refuses a confirmation without the setting', () => {
    expect(() => parseConfirmation({})).toThrow('the body is {"waitsAtBoot"');
  });
});
