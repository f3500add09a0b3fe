import { store } from './store.ts';

const storageKey = 'stellwerk-expert';

/** Expert mode shows rarely needed, risky controls. The browser stores the setting. */
const expert = store(remembered());

function remembered(): boolean {
  try {
    return localStorage.getItem(storageKey) === 'yes';
  } catch {
    return false;
  }
}

export function useExpert(): boolean {
  return expert.use();
}

export function setExpert(on: boolean): void {
  expert.set(on);
  // A browser may refuse storage; the switch then lasts until the page is reloaded.
  try {
    localStorage.setItem(storageKey, on ? 'yes' : 'no');
  } catch {}
}
