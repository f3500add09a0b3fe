import { Argument, Command } from 'commander';
import { type CompletingShell, completingShells, completionScript } from '../command-line/completion-scripts.ts';
import { customTags, settingsJsonSchema, vaggaJsonSchema } from '../schema/json-schemas.ts';
import type { BuiltInContext } from './built-in.ts';

/** A built-in command that also works without a vagga.yaml. */
export interface ProjectlessBuiltIn {
  readonly summary: string;
  readonly command: (context: Pick<BuiltInContext, 'print'>) => Command;
}

interface SchemaFlags {
  settings?: boolean;
  tags?: boolean;
}

export const projectlessBuiltIns: Readonly<Record<string, ProjectlessBuiltIn>> = {
  _completion: {
    summary: 'print a completion script for a shell',
    command: ({ print }) =>
      new Command('_completion')
        .addArgument(new Argument('<shell>').choices(completingShells))
        .action((shell: CompletingShell) => print(completionScript(shell))),
  },
  _schema: {
    summary: 'print the JSON Schema of vagga.yaml, for editors',
    command: ({ print }) =>
      new Command('_schema')
        .option('--settings', 'print the schema of settings files instead')
        .option('--tags', 'print the tags for yaml.customTags of the YAML language server instead')
        .action(({ settings = false, tags = false }: SchemaFlags) =>
          print(
            `${JSON.stringify(tags ? customTags() : settings ? settingsJsonSchema() : vaggaJsonSchema(), null, 2)}\n`,
          ),
        ),
  },
};
