// Node.js servers. site.ts has the projects that only build static files.
import { manifestFile } from '../manifest/manifest.ts';
import { codeOf, existing, type Files, placesOf, sourcesIn } from './files.ts';
import { configOf, dependsOn, type NodePackages, nodePackages } from './node-packages.ts';
import { prismaOf } from './prisma.ts';
import { mainCommand, type Procfile } from './procfile.ts';
import { cachedRun, cmd, type Lines, type Recipe, storageNotes } from './recipe.ts';
import { site } from './site.ts';

/** Servers for development and previews, and servers of static files. */
const notForProduction =
  /(?:^|[\s;&])(?:vite|parcel|ng serve|(?:next|nuxt|nuxi|astro|remix|react-router|vitepress) (?:dev|preview)|next$|(?:react-scripts|craco|docusaurus) start|gatsby (?:develop|serve)|(?:webpack|vue-cli-service) serve|webpack-dev-server|eleventy|http-server|live-server|(?<!run )serve(?= -| dist| build| out|$))(?:\s|$)/;

/** Frameworks with a server: the package that shows it, a title, and the command for production. */
const frameworks = [
  ['next', 'Next.js', 'next start'],
  ['nuxt', 'Nuxt', 'node .output/server/index.mjs'],
  ['@sveltejs/adapter-node', 'SvelteKit', 'node build'],
  ['@astrojs/node', 'Astro', 'node dist/server/entry.mjs'],
  ['@nestjs/core', 'NestJS', 'node dist/main'],
] as const;

const standalone = '.next/standalone';
const movedServer = 'next-server.js';

export function node(files: Files, procfile: Procfile): Recipe | null {
  if (!files.has('package.json')) return null;
  const packages = nodePackages(files);
  const [, title = 'Node.js', usual] = frameworks.find(([name]) => dependsOn(packages, name)) ?? [];
  const exportsSite = /\boutput:\s*["']export["']/.test(configOf(files, 'next'));
  const declared = mainCommand(procfile) ?? (exportsSite ? undefined : (startScript(packages) ?? usual));
  if (declared !== undefined) return server(files, procfile, packages, title, declared);
  const entries = ['server.js', 'server.mjs', packages.json.main ?? 'index.js', 'app.js', 'index.mjs'];
  const [entry] = existing(files, entries);
  const serves = dependsOn(packages, 'express', 'fastify', 'koa', 'hono') && entry !== undefined;
  const built = serves ? null : site(files, packages);
  // Beside index.html, a script is probably for the browser.
  if (built !== null || entry === undefined || (!serves && files.has('index.html'))) return built;
  return server(files, procfile, packages, title, `node ${entry}`);
}

/** Package managers do not forward the stop signal reliably, so the script runs without them where it can. */
function startScript({ json: { scripts = {} }, manager }: NodePackages): string | undefined {
  const name = ['start:prod', 'start'].find((each) => typeof scripts[each] === 'string');
  const script = scripts[name ?? '']?.trim();
  if (script === undefined || notForProduction.test(script.replace(/\b(?:vite|parcel) build/g, ''))) return undefined;
  if (scripts[`pre${name}`] !== undefined || script.includes('npm_')) return `${manager} run ${name}`;
  return script.replace(/^nodemon (?=\S+$)/, 'node ');
}

function server(files: Files, procfile: Procfile, packages: NodePackages, title: string, given: string): Recipe {
  const { json, manager, setup, prune } = packages;
  const isNext = title === 'Next.js';
  const config = configOf(files, 'next');
  // These settings move the server to another folder.
  const isMoved = /\b(?:distDir|outputFileTracingRoot)\b/.test(config);
  const isStandalone =
    isNext && json.scripts?.build !== undefined && /\boutput:\s*["']standalone["']/.test(config) && !isMoved;
  const isMovedUp = isStandalone && given === 'next start';
  const start = isMovedUp ? `node ${movedServer}` : given;
  const ofManifest = codeOf(files, manifestFile).match(/(?<=\b(?:prepare|run|command):).*/g) ?? [];
  const others = [...procfile.processes].flatMap(([name, line]) => (name === 'web' ? [] : [line]));
  const further = [procfile.release ?? [], others, ofManifest].flat();
  const commands = [start, ...further].join(' ');
  const scripts = Object.entries(json.scripts ?? {}).filter(([name]) => commands.split(' ').includes(name));
  const used = [commands, ...scripts.map(([, script]) => script)].join(' ');
  const prisma = prismaOf(files, packages, used);
  const hasOnlyServer = isMovedUp && further.length === 0 && prisma === undefined;
  const needsDevelopmentPackages =
    // Next.js loads TypeScript to read such a config.
    files.has('next.config.ts') ||
    prisma?.hasMigrations ||
    Object.keys(json.devDependencies ?? {}).some((name) =>
      used.split(/[\s=/]/).includes(name.replace(/^@nestjs\/cli$/, 'nest').replace(/-cli$/, '')),
    );
  const hasPublicVariables = ['.env', '.env.production', '.env.local'].some((path) =>
    /^NEXT_PUBLIC_/m.test(files.text(path)),
  );
  return {
    title: `${title} with ${manager}`,
    dockerfile: [
      `FROM ${packages.image} AS build`,
      ...(prisma?.libraries ?? []),
      ...(prisma?.arguments ?? []),
      ...setup,
      'WORKDIR /app',
      ...packages.install,
      ...(prisma?.generate ?? []),
      json.scripts?.build !== undefined && cachedRun(isNext ? ['/app/.next/cache'] : [], `${manager} run build`),
      ...(isStandalone ? standaloneLines(files, isMovedUp, hasOnlyServer) : []),
      prune !== undefined &&
        json.devDependencies !== undefined &&
        !needsDevelopmentPackages &&
        !hasOnlyServer &&
        `RUN ${prune}`,
      '',
      `FROM node:${packages.version}-slim`,
      ...(prisma?.libraries ?? []),
      ...(used.includes(`${manager} `) ? setup : []),
      'ENV NODE_ENV=production HOST=0.0.0.0 PORT=8080 PATH=/app/node_modules/.bin:$PATH',
      // The server listens on the address of this name.
      isStandalone && 'ENV HOSTNAME=0.0.0.0',
      'COPY --from=build --chown=node:node /app /app',
      'WORKDIR /app',
      'USER node',
      cmd(start),
    ],
    ignore: [...packages.ignore, isNext && '.next', ...(title === 'Nuxt' ? ['.nuxt', '.output'] : [])],
    notes: [
      ...packages.notes,
      ...(prisma?.notes ?? []),
      isNext && requestOriginNote(files),
      hasPublicVariables &&
        'The build does not read .env files. Set NEXT_PUBLIC_ variables with ENV in the Dockerfile.',
      ...storageNotes({
        sqlite: dependsOn(packages, 'sqlite3', 'better-sqlite3', '@libsql/client') || prisma?.provider === 'sqlite',
        uploads: dependsOn(packages, 'multer', 'formidable', 'express-fileupload'),
        postgres: dependsOn(packages, 'pg', 'postgres') || prisma?.provider === 'postgresql',
      }),
    ],
  };
}

/**
 * The standalone server of Next.js works in the folder of its file. Like `next start`, it must work in /app, or relative
 * paths would miss the volumes.
 */
function standaloneLines(files: Files, isMovedUp: boolean, hasOnlyServer: boolean): Lines {
  if (!isMovedUp)
    // Next.js leaves these files to a CDN.
    return [
      `RUN cp -r .next/static ${standalone}/.next/${files.has('public') ? ` && cp -r public ${standalone}/` : ''}`,
    ];
  // Next.js has copied only the packages that its server loads.
  const packages = hasOnlyServer ? ` && rm -r node_modules && mv ${standalone}/node_modules .` : '';
  return [`RUN mv ${standalone}/server.js ${movedServer}${packages} && rm -r ${standalone}`];
}

/** Next.js ignores the Host header for `request.url`. It corrects the redirects of middleware, but not those of routes. */
function requestOriginNote(files: Files): string | false {
  const usesOrigin =
    /new URL\(.+, *\w+\.(?:url|nextUrl)\)|\bnextUrl\.(?:origin|clone)\b|\borigin\b.*= *(?:new URL\(\w+\.url\)|\w+\.nextUrl)/;
  const places = ['app', 'src/app']
    .flatMap((folder) => sourcesIn(files, folder, /\/route\.[jt]sx?$/))
    .flatMap((path) => placesOf(files, path, usesOrigin));
  const named = places.slice(0, 3).join(', ') + (places.length > 3 ? ` and ${places.length - 3} more` : '');
  return (
    places.length > 0 &&
    `In route handlers, the URL of the request has the server's own address instead of the domain (${named}). ` +
      'Redirect with redirect("/path") from next/navigation, or build URLs on process.env.STELLWERK_URL.'
  );
}
