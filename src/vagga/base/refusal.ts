import type { exitCodes } from './exit-codes.ts';

/** Ends what a command line asked for: the message is told, the code is the process's. */
export class Refusal extends Error {
  readonly code: keyof typeof exitCodes;

  /** The message begins with file and line: nothing is to stand before them. */
  readonly hasPlace: boolean;

  constructor(code: keyof typeof exitCodes, message: string, hasPlace = false) {
    super(message);
    this.hasPlace = hasPlace;
    this.name = 'Refusal';
    this.code = code;
  }
}
