import { parseStopSignal, sigterm } from '../config/signal.ts';
import type { ImageConfig } from './layout.ts';

/** The signal that stops the program of an image. Null: its `StopSignal` is invalid. */
export function stopSignalOf({ StopSignal: given }: ImageConfig): number | null {
  return given ? parseStopSignal(String(given)) : sigterm;
}
