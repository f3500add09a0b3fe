// Programs in other languages often have a package.json that builds their styles and scripts.
import { posix } from 'node:path';
import { shellQuoted } from '../../../vagga/command-line/command-options.ts';
import { packageOf } from '../program-signs.ts';
import { programsOf } from '../shell-commands.ts';
import type { Files } from './files.ts';
import { present, type Recipe } from './recipe.ts';

const tools = /^(?:tailwindcss|postcss|sass|esbuild|rollup|webpack|vite|parcel)$/;

/** The app would start without these files, so nothing else shows that they are missing. */
export function assetNote(files: Files, recipe: Recipe): string | false {
  const buildsItself =
    present(recipe.dockerfile).some((line) => /^(?:FROM |COPY --from=)node:/.test(line)) ||
    /frontend-maven-plugin|node-gradle|quinoa/.test(
      ['pom.xml', 'build.gradle', 'build.gradle.kts'].map(files.text).join(),
    );
  if (buildsItself) return false;
  // This build does not need package.json, so an error in it must not stop the deployment.
  const scripts = packageOf(files)?.scripts ?? {};
  const toolsOf = (line: unknown) => programsOf(String(line), scripts).filter(({ program }) => tools.test(program));
  const writers = Object.values(scripts)
    .flatMap(toolsOf)
    .flatMap(({ program, args }) => {
      const output = /(?:^| )(?:-o|--(?:output|outfile|outdir))[ =]([\w./-]+)/.exec(args.join(' '))?.[1];
      const words = [program, ...args.filter((each) => !/^(?:-w|--watch.*)$/.test(each))];
      return output === undefined ? [] : { output: posix.normalize(output), line: words.map(shellQuoted).join(' ') };
    });
  const advice = (command: string): string =>
    `Install its packages, and run "${command}" before you deploy. The image also gets the files that git ignores.`;
  const missing = writers.find(({ output }) => !files.has(output));
  if (missing !== undefined)
    return `A script of package.json writes ${missing.output}, which does not exist. ${advice(`npx ${missing.line}`)}`;
  return (
    writers.length === 0 &&
    !files.has('node_modules') &&
    toolsOf(scripts.build).length > 0 &&
    `The generated build does not run the script build of package.json. ${advice('npm run build')}`
  );
}
