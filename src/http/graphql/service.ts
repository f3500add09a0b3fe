import type { GraphQLSchema } from 'graphql';
import type { JsonReply, Refusal } from '../route.ts';
import type { Weights } from './limits.ts';

/** The GraphQL schema and data behind one path. */
export interface GraphqlService {
  readonly schema: GraphQLSchema;
  /** The fields of all root types. Functions are called with the field's arguments on request. */
  readonly root: object;
  readonly weights: Weights;
  /**
   * Called before an operation runs. Returns the context for the fields and a function to call at the end, or how long
   * the client must wait.
   */
  begin(remoteAddress: string): Turn | { readonly waitSeconds: number; readonly reply: JsonReply<Refusal> };
  /**
   * Reports events. The listener gets a function that returns whether an operation with these top-level fields is
   * affected. Returns a function that unsubscribes.
   */
  onEvent(happened: (touches: (roots: ReadonlySet<string>) => boolean) => void): () => void;
  /** Reports unexpected errors. */
  report(what: string, error: unknown): void;
}

export interface Turn {
  readonly context: object;
  end(): void;
}
