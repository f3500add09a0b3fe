// Gives the services the sealed values of the serving release where this machine has only placeholders.

import { createHash } from 'node:crypto';
import { posix } from 'node:path';
import { groupBy } from '../../../../base/group-by.ts';
import { placeholderOf, placeholdersIn, replacePlaceholders } from '../../../../lithos/secrets/placeholders.ts';
import type { Program, SecretFile, SourceEnv } from '../../../model/release.ts';
import type { KeptValue } from '../../manifest/manifest.ts';
import type { ComposePath, ComposeProblem, ComposeService } from '../load/model.ts';
import { projectVariables, type Restored } from './restored.ts';
import { hasOpenUse, unsealedUses } from './uses.ts';

interface Service {
  readonly name: string;
  readonly process: string;
  readonly model: ComposeService;
  /** Those of its process. */
  readonly keys: object;
}

type Read = (program: Program, key: string) => string | undefined;

const ofVariable: Read = ({ sealed }, name) => sealed?.[name];
const ofFile: Read = ({ secretFiles }, path) => secretFiles?.[path]?.sealed;

/** It shows later whether the Compose files still make a value in the same way. */
function formOf(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 10);
}

/** The name of a sealed argument is one line of at most 255 bytes, but a script in `sh -c` is often longer. */
function numbered(masked: string, index: number): string {
  const fits = Buffer.byteLength(masked) <= 250 && !/\p{Cc}/u.test(masked);
  const name = fits ? masked : `${masked.replace(/[^!-~]+/g, ' ').slice(0, 200)}… ${formOf(masked)}`;
  return index === 0 ? name : `${name}#${index + 1}`;
}

export class KeptValues {
  /** By the text that the build would seal. */
  readonly byText = new Map<string, KeptValue>();
  /** The values of `environ` that refer to secrets. */
  readonly templates = new Set<string>();
  /** The variables that keep their values. */
  readonly names = new Set<string>();
  /** The missing files that keep their content. */
  readonly files = new Set<string>();
  /** The files of this machine that are sealed for production. */
  readonly privatePaths = new Set<string>();
  readonly restored: Restored;
  readonly #words = new Map<string, string[]>();
  readonly #forms = new Map<string, Map<string, string>>();
  #known: ReadonlyMap<string, string | undefined> | undefined;
  /** Where the serving release has the values of each form. */
  #places: ReadonlyMap<string, readonly { readonly name: string; readonly at: string }[]> | undefined;

  constructor(restored: Restored) {
    this.restored = restored;
  }

  get forms(): NonNullable<SourceEnv['forms']> {
    return Object.fromEntries([...this.#forms].map(([process, its]) => [process, Object.fromEntries(its)]));
  }

  /** The env files that would have these variables. */
  filesOf(names: readonly string[]): readonly string[] {
    const { kept, loaded } = this.restored;
    const having = (kept.files ?? []).filter(({ variables }) => variables?.some(({ name }) => names.includes(name)));
    const others = kept.from?.length ? kept.from : loaded.trace.filesWith('project', 'missing', 'replaced', 'read');
    return having.length > 0 ? having.map(({ file }) => file) : others;
  }

  /** Returns what the manifest gets for a variable that is sealed. */
  variable(service: Service, name: string, value: string, masked: string): { sealed: string } | { plain: string } {
    const { loaded, secrets, kept } = this.restored;
    const path = ['environment', name];
    const { file } = loaded.placeOf(['services', service.name, ...path]);
    const names = placeholdersIn(value);
    if (names.length > 0 && names.every((each) => this.restored.ofSecrets.includes(each))) {
      if (secrets.includes(name) && this.#isComplete(value, masked))
        return { plain: replacePlaceholders(value, () => '') };
      if (replacePlaceholders(value, (each) => `\${${each}}`) === masked) {
        this.templates.add(masked);
        return { plain: masked };
      }
    }
    const form = this.#note(service, name, loaded.trace.files.has(file) ? `${file} ${masked}` : masked);
    if (names.length === 0) return { sealed: value };
    // A service may have taken the same variable of the same file in the other way.
    const alike = [masked, ...(kept.from ?? []).map((each) => `${each} ${masked}`)].map(formOf);
    const forms = !loaded.trace.files.has(file) || kept.from?.includes(file) ? [form, ...alike] : [form];
    const old = this.#isComplete(value, masked) ? this.#find(service, name, forms, ofVariable) : undefined;
    if (old === undefined && secrets.includes(name)) return { sealed: '' };
    if (old !== undefined && !secrets.includes(name)) this.#keep(names);
    return { sealed: this.#text(service, path, names, old, name) };
  }

  /** Whether the host can complete the text, because it lacks only secrets of the app. */
  isForHost(text: string): boolean {
    return placeholdersIn(text).every((name) => this.restored.ofSecrets.includes(name));
  }

  /** Returns the name of a sealed argument. One variable can give several arguments, which all have the same mask. */
  wordName({ process }: Service, text: string, masked: string): string {
    const key = `${process} ${masked}`;
    const texts = [...new Set([...(this.#words.get(key) ?? []), text])];
    this.#words.set(key, texts);
    return numbered(masked, texts.indexOf(text));
  }

  /** Returns the text to seal for an argument. */
  word(service: Service, text: string, masked: string, path: ComposePath): string {
    const names = placeholdersIn(text);
    if (this.isForHost(text)) return text;
    const { serving, record } = this.restored;
    const own = serving?.processes[service.process]?.sealedWords?.[numbered(masked, 0)];
    const others = Object.values(serving?.processes ?? {}).map(({ sealedWords }) => sealedWords?.[numbered(masked, 0)]);
    // A placeholder is one argument, so it cannot stand for several.
    const wasSplit = Object.values(serving?.processes ?? {}).some(
      ({ sealedWords = {} }) => numbered(masked, 1) in sealedWords,
    );
    const isOld =
      !wasSplit &&
      !names.some((each) => this.#hasLostWord(service, each)) &&
      this.#isComplete(text, masked) &&
      !names.some((each) => this.restored.ofSecrets.includes(each));
    const old = !isOld
      ? undefined
      : (own ?? agreed(others) ?? (record.forms && this.#find(service, '', [formOf(masked)], ofVariable)));
    if (old !== undefined) this.#keep(names);
    return this.#text(service, path, names, old);
  }

  /** With two words in A, `--x=${A}` has given a further argument, which the placeholder does not give. */
  #hasLostWord({ name, process }: Service, variable: string): boolean {
    const { serving, loaded } = this.restored;
    const bare = `\${${variable}}`;
    if (serving?.processes[process]?.sealedWords?.[bare] === undefined) return false;
    const { entrypoint, command, healthcheck } = loaded.model.services[name] ?? {};
    return ![entrypoint, command, healthcheck?.test].flat().includes(placeholderOf(variable));
  }

  /** Returns the text to seal for a file whose content the Compose files state. */
  content(service: Service, target: string, text: string, masked: string | null, path: ComposePath): string {
    if (masked === null) return text;
    const [form, names] = [this.#note(service, target, masked), placeholdersIn(text)];
    if (this.isForHost(text)) return text;
    const old = this.#isComplete(text, masked) ? this.#find(service, target, [form], ofFile) : undefined;
    if (old !== undefined) this.#keep(names);
    return this.#text(service, path, names, old);
  }

  /** Notes that the file `name` of this machine is sealed for `target`. */
  noteFile(service: Service, target: string, name: string): void {
    this.#note(service, target, name);
  }

  /** The sealed file of the serving release, in place of the missing file `name`. */
  file(service: Service, target: string, name: string): (SecretFile & { readonly bytes: Uint8Array }) | undefined {
    const old = this.restored.serving?.processes[service.process]?.secretFiles?.[target];
    const sealed = this.#find(service, target, [formOf(name)], ofFile);
    if (old === undefined || sealed === undefined) return undefined;
    this.#note(service, target, name);
    this.files.add(name);
    return { ...old, bytes: Buffer.from(this.#register({ sealed })) };
  }

  /** The names of the sealed files that the serving release has directly in this folder. */
  filesIn({ process }: Service, folder: string): readonly string[] {
    const paths = Object.keys(this.restored.serving?.processes[process]?.secretFiles ?? {});
    return paths.filter((path) => posix.dirname(path) === folder).map((path) => posix.basename(path));
  }

  /** Keys that are not sealed need the value itself. Returns a problem for each placeholder in one. */
  unusable(services: readonly Service[], settings: unknown): ComposeProblem[] {
    const { loaded } = this.restored;
    const buildSecrets = services.flatMap(({ model }) =>
      (model.build?.secrets ?? []).map(({ source }) => loaded.model.secrets?.[source]?.content),
    );
    const inKeys = placeholdersIn(JSON.stringify([settings, buildSecrets, services.map(({ keys }) => keys)], withMaps));
    const hidden = projectVariables(this.restored.kept).flatMap(({ name, value }) => (value === undefined ? name : []));
    const names = [...inKeys, ...hidden.filter((name) => !loaded.trace.shell.has(name) && hasOpenUse(loaded, name))];
    return [...new Set(names)].map((name) => {
      const [key = ''] = unsealedUses(loaded, name);
      const place = loaded.placeOf(key.split(/[.[\]]+/).filter(Boolean));
      const message = `${key === '' ? 'the build' : 'this'} needs the value of ${name}, which ${this.#isWithheld([name]) ? 'the stage lacks' : 'the cluster does not have in clear text'}. ${this.#fix([name])}`;
      return { ...place, key, message, kind: 'required-variable' };
    });
  }

  #keep(names: readonly string[]): void {
    for (const each of names) this.names.add(each);
  }

  #note({ process }: Service, key: string, text: string): string {
    const form = formOf(text);
    this.#forms.set(process, (this.#forms.get(process) ?? new Map<string, string>()).set(key, form));
    return form;
  }

  /** False if a part of the value comes from this machine, which may have changed it. */
  #isComplete(value: string, masked: string): boolean {
    this.#known ??= new Map(projectVariables(this.restored.record).map((each) => [each.name, each.value]));
    const known = this.#known;
    return (
      value ===
      masked.replace(/\$\{([^${}]+)\}/g, (whole, name: string) => {
        if (value.includes(placeholderOf(name))) return placeholderOf(name);
        return known.get(name) ?? whole;
      })
    );
  }

  /** The value at the same place, or else the one that all places of that form have. */
  #find({ process }: Service, key: string, forms: readonly string[], read: Read): string | undefined {
    const { serving, record } = this.restored;
    const valueAt = (name: string, at: string): string | undefined => {
      const program = serving?.processes[name];
      return program && read(program, at);
    };
    if (forms.includes(record.forms?.[process]?.[key] ?? '')) {
      const own = valueAt(process, key);
      if (own !== undefined) return own;
    }
    this.#places ??= groupBy(
      Object.entries(record.forms ?? {}).flatMap(([name, its]) =>
        Object.entries(its).map(([at, form]) => ({ name, at, form })),
      ),
      ({ form }) => form,
    );
    return agreed(forms.flatMap((form) => this.#places?.get(form) ?? []).map(({ name, at }) => valueAt(name, at)));
  }

  #isWithheld(names: readonly string[]): boolean {
    return names.some((name) => this.restored.withheld?.names.includes(name));
  }

  #fix(names: readonly string[]): string {
    if (this.#isWithheld(names))
      return `A stage gets no values from the env files of production. Put its own into another file, and name that with --env-file, or with "compose: {env-files: FILE}" below "stages".`;
    const files = this.filesOf(names).join(' and ') || '.env';
    return `Deploy from a checkout whose ${files} has ${names.join(', ')}, or set that in the environment.`;
  }

  #text(service: Service, path: ComposePath, names: readonly string[], sealed?: string, variable?: string): string {
    if (sealed !== undefined) return this.#register({ sealed });
    const what = `${variable ?? path[0]} of ${service.name}`;
    const reason = this.#isWithheld(names) ? '' : ', and no serving release has this value as it is written now';
    const needed = names.join(', ') === variable ? 'a value' : names.join(', ');
    const refusal = `${what} needs ${needed}${reason}. ${this.#fix(names)}`;
    return this.#register({ refusal, ...(variable !== undefined && { variable }) });
  }

  #register(value: KeptValue): string {
    const text = placeholderOf(`${this.byText.size}`);
    // The content of a file is sealed in Base64.
    for (const each of [text, Buffer.from(text).toString('base64')]) this.byText.set(each, value);
    return text;
  }
}

function agreed(values: readonly (string | undefined)[]): string | undefined {
  const [first, other] = new Set(values.filter((each) => each !== undefined));
  return other === undefined ? first : undefined;
}

function withMaps(_: string, value: unknown): unknown {
  return value instanceof Map ? [...value] : value;
}
