import type { Command, Option } from 'commander';
import type { BuiltIn, BuiltInContext } from './built-in.ts';

/** Describes a built-in command for completion and help. Derived from the command's definition. */
export interface BuiltInShape {
  readonly name: string;
  readonly about: string;
  readonly options: readonly OptionShape[];
  readonly arguments: readonly ArgumentShape[];
}

/** Once one name of an option is used, its other names are not offered. */
export interface OptionShape {
  readonly names: readonly string[];
  readonly about: string;
  /** The next word is its value. */
  readonly value: boolean;
  readonly many: boolean;
}

export interface ArgumentShape {
  /** For example `container` or `command`. */
  readonly name: string;
  readonly choices: readonly string[];
}

function shapeOfOption({ short, long, description, required, variadic }: Option): OptionShape {
  return {
    names: [short, long].filter((name) => name != null),
    about: description,
    value: required,
    many: variadic,
  };
}

export function optionShapes(command: Command): readonly OptionShape[] {
  return command.options.filter(({ hidden }) => !hidden).map(shapeOfOption);
}

export function shapesOf(
  builtIns: Readonly<Record<string, BuiltIn>>,
  context: BuiltInContext,
): ReadonlyMap<string, BuiltInShape> {
  return new Map(
    Object.entries(builtIns).map(([name, builtIn]) => {
      const command = builtIn.command(context);
      const shape = {
        name,
        about: builtIn.summary,
        options: optionShapes(command),
        arguments: command.registeredArguments.map((argument) => ({
          name: argument.name(),
          choices: argument.argChoices ?? [],
        })),
      };
      return [name, shape] as const;
    }),
  );
}
