// Projects whose build script makes static files.
import { posix } from 'node:path';
import { manifestFile } from '../manifest/manifest.ts';
import { type Files, jsonOf } from './files.ts';
import { configOf, dependsOn, type NodePackages } from './node-packages.ts';
import type { Lines, Recipe } from './recipe.ts';

/** The package that shows a tool, its title and its usual output folder. Tools that build on Vite precede it. */
const tools = [
  ['next', 'Next.js', 'out'],
  ['astro', 'Astro', 'dist'],
  ['@sveltejs/adapter-static', 'SvelteKit', 'build'],
  ['@docusaurus/core', 'Docusaurus', 'build'],
  ['gatsby', 'Gatsby', 'public'],
  ['@11ty/eleventy', 'Eleventy', '_site'],
  ['@angular/core', 'Angular', 'dist'],
  ['react-scripts', 'Create React App', 'build'],
  ['@vue/cli-service', 'Vue CLI', 'dist'],
  ['parcel', 'Parcel', 'dist'],
  ['vite', 'Vite', 'dist'],
] as const;

/** With these packages, the browser shows paths for which no file exists. */
const browserRouters = [
  ...['react-router', 'react-router-dom', '@tanstack/react-router', 'wouter', 'vue-router', '@angular/router'],
  ...['@solidjs/router', 'preact-router', 'preact-iso', 'svelte-routing'],
];

export function site(files: Files, packages: NodePackages): Recipe | null {
  const script = Object.keys(packages.json.scripts ?? {})
    .filter((name) => /^build(?:$|[:-][\w:-]+$)/.test(name))
    .sort()[0];
  const hasPage = ['index.html', 'src/index.html', 'public/index.html'].some((path) => files.has(path));
  // Libraries are also built with Vite and Parcel.
  const tool = tools.find(([name]) => dependsOn(packages, name) && (hasPage || !['vite', 'parcel'].includes(name)));
  if (script === undefined || (tool === undefined && !hasPage)) return null;
  const [, title = 'Static site', usual = 'dist'] = tool ?? [];
  const output = posix.join('/app', configuredOutput(files, title, packages.json.scripts?.[script] ?? '') ?? usual);
  const isSinglePage = dependsOn(packages, ...browserRouters);
  const fallback = isSinglePage ? '/index.html' : '=404';
  const lacks = (key: RegExp): boolean => files.has(manifestFile) && !key.test(files.text(manifestFile));
  // The router does not add .html to a path. It also needs the keys `static` and `fallback`.
  const needsServer =
    ['Next.js', 'SvelteKit'].includes(title) || lacks(/:\s*["']?\/site\b/) || (isSinglePage && lacks(/^fallback:/m));
  return {
    title: `${title} with ${packages.manager}`,
    dockerfile: [
      `FROM ${packages.image} AS build`,
      ...packages.setup,
      'WORKDIR /app',
      ...packages.install,
      `RUN ${packages.manager} run ${script}`,
      '',
      ...(needsServer
        ? nginx(fallback)
        : ['# The router serves these files, so the image needs no program.', 'FROM scratch']),
      `COPY --from=build ${output} /site`,
    ],
    ignore: [...packages.ignore, output !== '/app' && posix.relative('/app', output), title === 'Next.js' && '.next'],
    notes: [
      ...packages.notes,
      tool === undefined &&
        `The script ${script} must write the site to ${posix.basename(output)}. ` +
          'For another folder, change the last line of the Dockerfile.',
    ],
    site: { program: needsServer ? 'nginx' : 'none', ...(isSinglePage && { fallback }) },
    ...(!needsServer && { static: { '/': '/site' } }),
  };
}

interface AngularJson {
  readonly projects: Record<string, { readonly architect?: { readonly build?: AngularBuild } }>;
}

interface AngularBuild {
  readonly builder?: string;
  readonly options?: { readonly outputPath?: string | { readonly base?: string } };
}

function configuredOutput(files: Files, title: string, script: string): string | undefined {
  if (title !== 'Angular')
    return (script.match(/--(?:outDir|outdir|dist-dir)[= ]([\w./-]+)/) ??
      (configOf(files, 'vite') + configOf(files, 'astro')).match(/\boutDir:\s*["']([\w./-]+)["']/))?.[1];
  const [name, project] = Object.entries(jsonOf<AngularJson>(files, 'angular.json').projects ?? {})[0] ?? [];
  const { builder = '', options } = project?.architect?.build ?? {};
  const base = typeof options?.outputPath === 'string' ? options.outputPath : options?.outputPath?.base;
  return `${base ?? `dist/${name}`}${builder.endsWith(':application') ? '/browser' : ''}`;
}

function nginx(fallback: string): Lines {
  return [
    'FROM nginx:stable-alpine',
    'ENV PORT=80',
    `COPY <<'EOF' /etc/nginx/templates/default.conf.template`,
    'server {',
    `  listen \${PORT};`,
    '  root /site;',
    '  absolute_redirect off;',
    '  add_header Cache-Control no-cache;',
    `  try_files $uri $uri.html $uri/ ${fallback};`,
    '}',
    'EOF',
  ];
}
