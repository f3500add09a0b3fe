// A source is one gzip stream: a line with this header as JSON, and then the content of each added file.
import type { ComposeOptions } from '../../../apps/project/compose/options.ts';
import type { Entry } from './entries.ts';

/** What a deployment takes from the user's computer beside files. The builder keeps none of it. */
export interface Surroundings {
  /** The working folder of the command, below the folder of the sources. */
  readonly folder: string;
  /** The app, if the command line names it. */
  readonly named?: string;
  /** Its paths are relative to `folder`. */
  readonly selection: ComposeOptions;
  /** The variables that the Compose files and vagga use. */
  readonly variables: Readonly<Record<string, string>>;
  /** In Base64, by `secretKeys`. */
  readonly buildSecrets: Readonly<Record<string, string>>;
  /** In the format of containers-auth.json(5). */
  readonly logins: Readonly<Record<string, { readonly auth: string } | { readonly identitytoken: string }>>;
  /** What the person has answered already, by question. */
  readonly answers: Readonly<Record<string, string>>;
  /** See reading.ts. */
  readonly reading: Readonly<Record<string, string>>;
}

export interface SourceHeader extends Surroundings {
  readonly dropped: readonly number[];
  /** A folder comes before its content. */
  readonly added: readonly Entry[];
}
