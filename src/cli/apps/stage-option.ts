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
  return command.option('--stage <name>', description, stageName).hook('preAction', () => {
    // Advice names a stage as shop_staging, and must reach the cluster of that stage. Only `cp` can name it second.
    const [first = '', second = ''] = command.args;
    const word = command.name().endsWith('cp') && /^\w[\w/.-]+:/.test(second) ? second : first;
    command.setOptionValue('namedApp', word.split(/[/:]/)[0]);
  });
}
