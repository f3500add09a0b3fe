// The release of a stage also describes how its images run in production and in each other stage. `promote` therefore
// needs neither the project nor a build, and the settings of one stage never reach another.
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { presentRelease } from '../../../formats/release.ts';
import type { SecretsView } from '../../model/api.ts';
import { keptImagesOf } from '../../model/contents.ts';
import type { Program, Release } from '../../model/release.ts';
import { type Promotion, production } from '../../model/stages.ts';
import type { Built } from '../build.ts';
import { matchingKeys } from './select.ts';

export interface Variant {
  /** Its sealed values are empty, because each stage has its own. */
  readonly content: Built['content'];
  /** The secrets that must be set. */
  readonly required: readonly string[];
  /** The release gets no others. */
  readonly isListed: boolean;
  /** What such a stage would have of production, as sentences with the fix. */
  readonly inherited?: readonly string[];
}

/** By `production`, and by the keys of `stages` including `*`. */
export type Variants = Readonly<Record<string, Variant>>;

const maxBytes = 16 * 1024 * 1024;

export function variantKey(keys: Iterable<string>, stage: string): string {
  return stage === production ? production : (matchingKeys(keys, stage).at(-1) ?? '');
}

export function promotionOf(variants: Variants, own: Built['content']): Promotion {
  const used = keptImagesOf(own as Release);
  const all = new Set(Object.values(variants).flatMap(({ content }) => keptImagesOf(content as Release)));
  return {
    images: [...all].filter((image) => !used.includes(image)),
    variants: deflateRawSync(JSON.stringify(variants)).toString('base64'),
  };
}

export function variantsOf({ variants }: Promotion): Variants {
  return JSON.parse(inflateRawSync(Buffer.from(variants, 'base64'), { maxOutputLength: maxBytes }).toString());
}

export function variantFor(promotion: Promotion, stage: string): Variant {
  const variants = variantsOf(promotion);
  const variant = variants[variantKey(Object.keys(variants), stage)] as Variant;
  return variant && { ...variant, content: presentRelease(variant.content) };
}

export interface Target {
  readonly app: string;
  readonly stage: string;
  /** The release that serves there. */
  readonly old: Release | null;
  readonly secrets: SecretsView['secrets'];
}

export interface Promoted {
  readonly content: Built['content'] & Pick<Release, 'secrets'>;
  /** The sealed values that the target keeps, such as those of its env file. */
  readonly kept: readonly string[];
  /** Why it cannot be deployed, as sentences with the fix. */
  readonly lacks: readonly string[];
}

/** The settings with which the images of a stage run in the target. */
export function promoted(promotion: Promotion, { app, stage, old, secrets: stored }: Target): Promoted {
  const { content, required, isListed } = variantFor(promotion, stage);
  const names = Object.keys(stored).filter((name) => !isListed || required.includes(name));
  const secrets = Object.fromEntries(names.sort().map((name) => [name, stored[name]?.sealed ?? '']));
  const kept = new Set<string>();
  const lacks = new Set(
    required
      .filter((name) => !names.includes(name))
      .map((name) => `the secret ${name} is not set. Set it:  stellwerk secrets set ${app} ${name}`),
  );
  const oldPrograms = Object.values({ ...old?.processes, ...old?.jobs });

  /** `secret` can stand for the value. Undefined: it does, or the value is lacking. */
  function own(title: string, value: string | undefined, secret?: string): string | undefined {
    if (value !== undefined) kept.add(title);
    else if (secret === undefined || !names.includes(secret)) {
      const other = secret === undefined ? '' : `, or run:  stellwerk secrets set ${app} ${secret}`;
      lacks.add(`${app} has no value for ${title}. Deploy it once with its env file${other}`);
    }
    return value;
  }

  function filled<T extends Program>(program: T, before: Program | undefined): T {
    const each = <V, W>(all: Readonly<Record<string, V>>, fill: (name: string, value: V) => W | undefined) =>
      Object.fromEntries(
        Object.entries(all).flatMap(([name, value]) => {
          const result = fill(name, value);
          return result === undefined ? [] : [[name, result]];
        }),
      );
    // A new program gets a value only if all others agree on it.
    const agreed = (read: (it: Program) => string | undefined): string | undefined => {
      const values = new Set(oldPrograms.flatMap((it) => read(it) ?? []));
      return (before && read(before)) ?? (values.size === 1 ? [...values][0] : undefined);
    };
    const { sealed, sealedWords, secretFiles } = program;
    return {
      ...program,
      ...(sealed && {
        sealed: each(sealed, (name) =>
          own(
            name,
            agreed((it) => it.sealed?.[name]),
            name,
          ),
        ),
      }),
      ...(sealedWords && {
        sealedWords: each(sealedWords, (word) =>
          own(
            word,
            agreed((it) => it.sealedWords?.[word]),
          ),
        ),
      }),
      ...(secretFiles && {
        secretFiles: each(secretFiles, (path, file) => {
          if (file.sealed === undefined) return file;
          const value = own(
            path,
            agreed((it) => it.secretFiles?.[path]?.sealed),
          );
          return { ...file, sealed: value ?? '' };
        }),
      }),
    };
  }

  const all = <T extends Program>(programs: Readonly<Record<string, T>>, before: Readonly<Record<string, T>> = {}) =>
    Object.fromEntries(Object.entries(programs).map(([name, program]) => [name, filled(program, before[name])]));
  const { prepare, shell } = content;
  return {
    content: {
      ...content,
      processes: all(content.processes, old?.processes),
      jobs: all(content.jobs, old?.jobs),
      ...(prepare && { prepare: filled(prepare, old?.prepare ?? old?.shell) }),
      ...(shell && { shell: filled(shell, old?.shell) }),
      ...(stage !== production && { promotion: promotionOf(variantsOf(promotion), content) }),
      secrets,
    },
    kept: [...kept],
    lacks: [...lacks],
  };
}
