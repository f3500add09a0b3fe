// The option --stage.
import { type Command, InvalidArgumentError } from 'commander';
import { plainNamePattern } from '../../apps/model/names.ts';

export interface StageOptions {
  readonly stage?: string | undefined;
}

export function stageName(text: string): string {
  if (plainNamePattern.test(text)) return text;
  throw new InvalidArgumentError('Expected lower-case letters, digits and inner dashes, such as pr-12.');
}

export function withStage(command: Command, description = 'use this stage of the app instead of production'): Command {
  return command.option('--stage <name>', description, stageName);
}
