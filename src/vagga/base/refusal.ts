import type { exitCodes } from './exit-codes.ts';

/** Aborts the command. vagga prints the message and exits with the code. */
export class VaggaRefusal extends Error {
  readonly code: keyof typeof exitCodes;

  /** The message starts with a file and line, so it gets no prefix. */
  readonly hasPlace: boolean;

  constructor(code: keyof typeof exitCodes, message: string, hasPlace = false) {
    super(message);
    this.hasPlace = hasPlace;
    this.name = 'VaggaRefusal';
    this.code = code;
  }
}
