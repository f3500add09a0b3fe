import type { Files } from './files.ts';
import { mainCommand, type Procfile } from './procfile.ts';
import { addUser, cachedRun, cmd, type Recipe, storageNotes } from './recipe.ts';
import { pinnedVersion } from './versions.ts';

/** Before Go 1.21, the line `go` names only the version of the language, and not a toolchain. */
const firstToolchainMinor = 21;
const serverNames = ['server', 'web', 'api', 'app'];

export function go(files: Files, procfile: Procfile): Recipe | null {
  const mod = files.text('go.mod');
  const module = mod.match(/^module\s+"?([^\s"]+)/m)?.[1];
  if (module === undefined) return null;
  const name = module.replace(/\/v\d+$/, '').replace(/.*\//, '');
  const isMain = (folder: string): boolean =>
    files.list(folder).some((file) => file.endsWith('.go') && /^package main\b/m.test(files.text(`${folder}/${file}`)));
  const commands = files.list('cmd').filter((each) => /^[\w.-]+$/.test(each) && isMain(`cmd/${each}`));
  const programs = new Map([
    ...(isMain('.') ? [[name, '.'] as const] : isMain('cmd') ? [['cmd', './cmd'] as const] : []),
    ...commands.map((each) => [each, `./cmd/${each}`] as const),
  ]);
  const [first] = programs.keys();
  if (first === undefined) return null;
  const program = [name, ...serverNames].find((each) => programs.has(each)) ?? first;
  const minor = Number((mod.match(/^toolchain go1\.(\d+)/m) ?? mod.match(/^go 1\.(\d+)/m))?.[1]);
  const version =
    pinnedVersion(files, ['.go-version'], 'golang|go') ?? (minor >= firstToolchainMinor ? `1.${minor}` : '1');
  const downloads = !files.has('vendor/modules.txt') && !/=>\s*\./.test(mod) && !files.has('go.work');
  const start = mainCommand(procfile);
  return {
    title: 'Go',
    dockerfile: [
      `FROM golang:${version} AS build`,
      'WORKDIR /src',
      downloads && `COPY go.mod ${files.has('go.sum') ? 'go.sum ' : ''}./`,
      downloads && cachedRun(['/go/pkg/mod'], 'go mod download'),
      'COPY . .',
      cachedRun(
        ['/go/pkg/mod', '/root/.cache/go-build'],
        `\\\n    go build -trimpath -o /out/ ${[...programs.values()].join(' ')}`,
      ),
      '',
      'FROM debian:stable-slim',
      addUser(),
      'COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/',
      'ENV PORT=8080 PATH=/app/bin:$PATH',
      'WORKDIR /app',
      '# For templates and other files that the program reads. Remove this line if it embeds them.',
      'COPY --chown=app:app . .',
      'COPY --from=build /out/ bin/',
      'USER app',
      cmd(start ?? `/app/bin/${program}`),
    ],
    ignore: [],
    notes: [
      start === undefined &&
        programs.size > 1 &&
        `The module has several programs, and ${program} is started. To start another one, name it in a Procfile.`,
      ...storageNotes({ sqlite: /sqlite/.test(mod), uploads: false, postgres: /jackc\/pgx|lib\/pq/.test(mod) }),
    ],
  };
}
