import type { Library } from '../scheduler/library.ts';
import type { AddedSimulation } from '../simulate/simulate.ts';

/** Loads what the commands need from parts that verwalter cannot import. */
export interface Loaders {
  library(): Promise<Library>;
  simulation(): Promise<AddedSimulation>;
}
