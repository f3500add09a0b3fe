import { setTimeout as sleep } from 'node:timers/promises';
import { errorText } from '../../base/error-text.ts';
import type { TreeLog } from '../logs/tree-log.ts';
import {
  bootStageOf,
  type Folders,
  isRefused,
  noteEndOfBootWait,
  noteRefusal,
  setWaitAtBoot,
  waitsAtBoot,
} from '../tree/boot-wait.ts';
import type { Confirmation } from '../tree/messages.ts';
import type { BootStatus } from '../tree/status.ts';
import type { Event } from './state.ts';

/** Holds back the containers with volumes after a boot. */
export interface ConfirmationWait {
  /** Must be called before the configs are loaded. */
  start(): void;
  confirm(confirmation: Confirmation): void;
  /** The configs are outdated, so a wait that is under way loses its limit. */
  refuse(): void;
  /** Ends the wait without a confirmation. */
  overrule(): void;
  status(): BootStatus;
  close(): void;
}

export interface ConfirmationOptions {
  readonly master: Folders;
  readonly log: Pick<TreeLog, 'info' | 'warn'>;
  readonly nowMs: () => number;
}

export interface ConfirmationLimit {
  /** The host must be alone for this long, after the end of the boot. */
  readonly limitMs: number;
  readonly endOfBoot: () => Promise<void>;
  /** Why the volumes may be in use elsewhere, as a clause. Null: this host reaches nobody. */
  readonly company: () => Promise<string | null>;
}

/** Of the search for other machines, within the limit. */
const rounds = 12;

export function confirmationWait(
  { master, log, nowMs }: ConfirmationOptions,
  dispatch: (event: Event) => void,
  { limitMs, endOfBoot, company }: ConfirmationLimit,
): ConfirmationWait {
  let isWaiting = false;
  let obstacle: string | null = null;
  const closed = new AbortController();

  function end(stage: 'confirmed' | 'alone'): void {
    [isWaiting, obstacle] = [false, null];
    closed.abort();
    dispatch({ kind: 'confirmed', nowMs: nowMs() });
    noteEndOfBootWait(master, stage);
  }

  /** Not a deadline of step(), because the wall clock often jumps soon after a boot. */
  async function awaitSolitude(): Promise<void> {
    await endOfBoot();
    for (let sinceMs = performance.now(); obstacle !== null || performance.now() - sinceMs < limitMs;) {
      await sleep(limitMs / rounds, undefined, closed);
      const found = isRefused(master) ? 'the agent says that the cluster no longer accepts this host' : await company();
      if (closed.signal.aborted) return;
      if (found !== null && obstacle === null) log.warn(`containers with volumes wait without a limit while ${found}`);
      if (found !== null) sinceMs = performance.now();
      obstacle = found;
    }
    log.warn(`this host has reached no other in ${limitMs / 1_000} s; containers with volumes start anyway`);
    end('alone');
  }

  return {
    start() {
      isWaiting = bootStageOf(master) === 'waiting';
      if (!isWaiting) return;
      log.info('containers with volumes wait until the agent has confirmed the process configs');
      dispatch({ kind: 'booted' });
      awaitSolitude().catch((error) => (error as Error).name === 'AbortError' || log.warn(errorText(error)));
    },
    confirm({ waitsAtBoot: isWanted }) {
      end('confirmed');
      setWaitAtBoot(master, isWanted);
    },
    refuse() {
      if (bootStageOf(master) !== 'confirmed') noteRefusal(master);
    },
    overrule() {
      if (!isWaiting) return;
      log.warn('containers with volumes start without a confirmation, as requested');
      end('alone');
    },
    status: () => ({
      isWaiting,
      waitsAtBoot: waitsAtBoot(master),
      isRefused: isRefused(master) || undefined,
      isAlone: bootStageOf(master) === 'alone' || undefined,
      obstacle: obstacle ?? undefined,
    }),
    close: () => closed.abort(),
  };
}
