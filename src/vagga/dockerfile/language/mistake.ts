import { DockerfileError } from '../plan.ts';

/** A problem with an instruction, raised by code that does not know its place. `at` adds the place. */
export class Mistake extends Error {}

export function at<T>(place: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw error instanceof Mistake ? new DockerfileError(`${place}: ${error.message}`) : error;
  }
}

/** For a feature of BuildKit that this builder lacks. */
export function unsupported(feature: string, alternative: string): Mistake {
  return new Mistake(`${feature} is not supported; ${alternative}`);
}
