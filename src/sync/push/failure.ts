/** Exit codes of `stellwerk sync push` and `remove`. */
export const pushExits = { refused: 1, usage: 2, unreachable: 3, deadline: 4 } as const;

/** Ends the command. Other errors make it try the next node. */
export class PushFailure extends Error {
  readonly exitCode: number;

  constructor(kind: keyof typeof pushExits, message: string) {
    super(message);
    this.exitCode = pushExits[kind];
  }
}
