// The option --stage, and the name of the app that it selects.
import { type Command, InvalidArgumentError } from 'commander';
import { plainNamePattern } from '../../apps/model/names.ts';
import { stageApp, stageOf } from '../../apps/model/stages.ts';
import { UsageError } from '../../client/exits.ts';

export interface StageOptions {
  readonly stage?: string | undefined;
}

const maxLetters = 32;

export function stageName(text: string): string {
  if (plainNamePattern.test(text)) return text;
  throw new InvalidArgumentError('Expected lower-case letters, digits and inner dashes, such as pr-12.');
}

export function withStage(command: Command, description = 'use this stage of the app instead of production'): Command {
  return command.option('--stage <name>', description, stageName);
}

/** `name` is an app, possibly followed by `/PROCESS`. */
export function inStage(name: string, stage: string | undefined): string {
  if (stage === undefined) return name;
  const [app = '', ...rest] = name.split('/');
  const own = stageOf(app);
  if (own !== null && own.stage !== stage) throw new UsageError(`${app} is the stage ${own.stage}, not ${stage}`);
  const staged = stageApp(own?.app ?? app, stage);
  if (staged.length > maxLetters)
    throw new UsageError(`${staged} has more than ${maxLetters} characters; choose a shorter name for the stage`);
  return [staged, ...rest].join('/');
}
