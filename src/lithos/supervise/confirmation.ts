import { errorText } from '../../base/error-text.ts';
import type { TreeLog } from '../logs/tree-log.ts';
import { type Confirmation, type Folders, isBootWaitDue, noteEndOfBootWait, setWaitAtBoot } from '../tree/boot-wait.ts';
import type { Event } from './state.ts';

/** Holds back the containers with volumes after a boot. */
export interface ConfirmationWait {
  /** Must be called before the configs are loaded. */
  start(): void;
  confirm(confirmation: Confirmation): void;
  /** The configs are outdated, so a wait that is under way loses its limit. */
  refuse(): void;
  isRefused(): boolean;
  close(): void;
}

export interface ConfirmationOptions {
  readonly master: Folders;
  readonly log: Pick<TreeLog, 'info' | 'warn'>;
  readonly nowMs: () => number;
}

/** The time counts from the end of the boot. */
export interface ConfirmationLimit {
  readonly limitMs: number;
  readonly endOfBoot: () => Promise<void>;
}

export function confirmationWait(
  { master, log, nowMs }: ConfirmationOptions,
  dispatch: (event: Event) => void,
  { limitMs, endOfBoot }: ConfirmationLimit,
): ConfirmationWait {
  // Not a deadline of step(), because the wall clock often jumps soon after a boot.
  let timer: NodeJS.Timeout | undefined;
  let phase: 'none' | 'limited' | 'refused' = 'none';

  function close(): void {
    phase = 'none';
    clearTimeout(timer);
  }

  function end(): void {
    close();
    dispatch({ kind: 'confirmed', nowMs: nowMs() });
    noteEndOfBootWait(master);
  }

  function giveUp(): void {
    log.warn(
      `no agent has confirmed the process configs in ${limitMs / 1_000} s; containers with volumes start anyway`,
    );
    try {
      end();
    } catch (error) {
      log.warn(errorText(error));
    }
  }

  return {
    start() {
      if (!isBootWaitDue(master)) return;
      log.info('containers with volumes wait until the agent has confirmed the process configs');
      phase = 'limited';
      dispatch({ kind: 'booted' });
      void endOfBoot().then(() => {
        if (phase === 'limited') timer = setTimeout(giveUp, limitMs);
      });
    },
    confirm({ waitsAtBoot }) {
      end();
      setWaitAtBoot(master, waitsAtBoot);
    },
    refuse() {
      if (phase !== 'limited') return;
      phase = 'refused';
      clearTimeout(timer);
      log.warn('the agent says that the process configs are outdated; containers with volumes wait without a limit');
    },
    isRefused: () => phase === 'refused',
    close,
  };
}
