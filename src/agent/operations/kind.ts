import type { InstanceView } from '../../apps/model/api.ts';
import type { Schema } from '../../base/schema.ts';
import type { ClusterApi } from '../../client/cluster.ts';
import type { RemoteProgram } from '../exec/program.ts';
import type { Progress, Subject } from './api.ts';

/**
 * One kind of long operation. The leader runs it.
 * Input and checkpoint are JSON of at most 16 KiB together. All hosts store them, so they must not contain secrets.
 */
export interface OperationKind<Input = unknown, Checkpoint = unknown> {
  readonly name: string;
  readonly input: Schema<Input>;
  readonly checkpoint: Schema<Checkpoint>;
  /** An app needs the right to act on it, and a host needs an administrator. */
  subject(input: Input): Subject;
  title(input: Input): string;
  /** Whether a second request follows the running operation instead of being refused. Default: if the inputs are equal. */
  isSame?(running: Input, given: Input): boolean;
  /** Returns the exit code. An error becomes the result, with the exit code that it has in a command. */
  run(context: OperationContext<Checkpoint>, input: Input): Promise<number>;
}

/** When the host no longer leads, requests, pauses, programs and steps fail with `Deposed`, and output is dropped. */
export interface OperationContext<Checkpoint = unknown> {
  /** It stays the same under a new leader. */
  readonly id: string;
  /** It has the rights of the person who has started the operation. */
  readonly cluster: ClusterApi;
  /** The last checkpoint of a former leader, which may have done any part of that step. Null: no step has begun. */
  readonly saved: Checkpoint | null;
  /** The time from the start of the operation until this leader has taken it over. 0: no step has begun. */
  readonly formerMs: number;
  /** Somebody has cancelled the operation. Everything else keeps working, so that the kind can undo its work. */
  readonly signal: AbortSignal;
  /** Call it before the work of a step. It resolves when a majority has the checkpoint. The same name continues a step. */
  step(name: string, checkpoint: Checkpoint): Promise<void>;
  /** As in a command: --json shows the facts. */
  print(facts: object, ...lines: readonly string[]): void;
  /** A line for standard error. */
  warn(line: string): void;
  /** Replaces the previous progress. It is not stored, so frequent calls cost nothing. */
  progress(progress: Progress | null): void;
  /** Starts a program in a container. */
  exec(place: Pick<InstanceView, 'container' | 'host'>, argv: readonly string[]): Promise<RemoteProgram>;
}

/** Another leader continues the operation. */
export class Deposed extends Error {
  constructor() {
    super('this host is no longer the leader');
  }
}

/** The reason of `signal`. A kind throws one if it has given its work up. Any other end means that it was too late. */
export class Cancelled extends Error {}

/** By their names. An agent loads a kind at its first use. */
export type OperationKinds = Readonly<Record<string, () => Promise<OperationKind>>>;
