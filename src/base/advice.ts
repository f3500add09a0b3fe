// Text that tells a person what to do. Its commands stay apart from its words, so that a test can parse them.

export interface AdvisedCommand {
  readonly program: string;
  /** They are shown without quotes, so they must be plain words such as names and options. */
  readonly args: readonly string[];
}

export type Advice = string | AdvisedCommand | readonly Advice[];

export function command(program: string, ...args: readonly string[]): AdvisedCommand {
  return { program, args };
}

export function stellwerk(...args: readonly string[]): AdvisedCommand {
  return command('stellwerk', ...args);
}

/** A template tag: advice`Its log: ${stellwerk('logs', name)}` */
export function advice(texts: TemplateStringsArray, ...values: readonly Advice[]): Advice {
  return texts.map((text, index) => [text, values[index] ?? '']);
}

export function partsOf(whole: Advice): readonly (string | AdvisedCommand)[] {
  return typeof whole === 'string' || 'program' in whole ? [whole] : whole.flatMap(partsOf);
}

export function adviceText(whole: Advice): string {
  return partsOf(whole)
    .map((part) => (typeof part === 'string' ? part : [part.program, ...part.args].join(' ')))
    .join('');
}
