/** Learns what the requests of a connection mean for its user. A service needs none. */
export interface Observer {
  note(text: string): void;
  /** Sets what the user must know if the client ends now. Returns the previous text. */
  sayOnInterrupt(text: string | null): string | null;
  /** For work with several steps, which the cluster does not complete by itself. Its steps cannot change the text. */
  inSteps<T>(text: string, run: () => Promise<T>): Promise<T>;
}

export interface Observed {
  readonly observer?: Observer | undefined;
}

const nobody: Observer = { note() {}, sayOnInterrupt: () => null, inSteps: (_text, run) => run() };

export function observerOf({ observer }: Observed): Observer {
  return observer ?? nobody;
}
