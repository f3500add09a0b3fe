import { Argument, Command } from 'commander';
import { withNotes } from '../../../base/command-notes.ts';
import {
  type CompletingShell,
  completingShells,
  completionScript,
} from '../../../vagga/command-line/completion-scripts.ts';
import { programNames } from '../names.ts';

export function completionCommand(): Command {
  const command = new Command('stellwerk completion')
    .description(
      'Print the script that completes stellwerk, lithos, cantal, cantal-agent, verwalter and vagga in a shell',
    )
    .addArgument(new Argument('<shell>', 'shell that reads the script').choices(completingShells))
    .action((shell: CompletingShell) => {
      process.stdout.write(completionScript(shell, programNames, 'stellwerk completion'));
    });
  return withNotes(command, {
    text: ['The Debian package installs these scripts; other installations load them in the start file of the shell.'],
    examples: [
      ['source <(stellwerk completion bash)', 'bash: a line for ~/.bashrc'],
      ['source <(stellwerk completion zsh)', 'zsh: a line for ~/.zshrc, after compinit'],
      ['stellwerk completion fish | source', 'fish: a line for ~/.config/fish/config.fish'],
    ],
  });
}
