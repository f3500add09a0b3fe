import { posix } from 'node:path';
import { fromBytes } from '../../base/byte-text.ts';
import { isBelow } from '../../config/paths.ts';
import type { Release, ReleaseRoute } from '../model/release.ts';
import { chooser } from './choose.ts';
import type { Draft } from './image/images.ts';
import { projectFiles } from './image/project-files.ts';
import { appKeys } from './manifest/keys.ts';
import { type Declared, routesOf } from './manifest/manifest.ts';
import { routeText } from './manifest/values.ts';
import { siteFolder } from './private-files.ts';
import { usualRoutes } from './program/exposed.ts';
import { confirmedFoldersOf } from './public-folders.ts';
import { routerOptionsOf } from './router-options.ts';
import type { Settings } from './settings.ts';
import type { BuildContext } from './sources/source.ts';

export type Routing = Pick<
  Release,
  'routes' | 'redirects' | 'static' | 'confirmedFolders' | 'limits' | 'tls' | 'router'
>;

/** The part of a release that concerns the router. `site` is `web` if it consists of static files. */
export async function routingOf(
  context: BuildContext,
  main: Draft,
  site: Declared | null,
  settings: Settings,
): Promise<Routing> {
  const { keys, processes, originOf, errorAt } = context.project.manifest;
  const choose = chooser(appKeys, keys, originOf, settings);
  const routes = processes.flatMap((process): readonly ReleaseRoute[] =>
    // Only `web` has routes by default, and it is the main program.
    process === site
      ? routesOf(site)
      : usualRoutes(process, main.source).map((route) => ({ ...route, process: process.name })),
  );
  const siteRoutes = site === null ? [] : routesOf(site);
  if (site !== null)
    settings.note('http', siteRoutes.map(routeText), site.keys.http ? originOf(site.pathOf('http')) : 'default');
  const hasIndex = main.tree.find('/work/index.html') !== undefined;
  const folders = new Map([
    ...(hasIndex ? siteRoutes.map(({ path }) => [path, '.'] as const) : []),
    ...(keys.static ?? []),
  ]);
  if (site !== null && folders.size === 0)
    throw errorAt('files', 'index.html is not among the files; add it to git or to files');
  settings.note('static', folders, keys.static ? originOf('static') : site === null ? 'default' : 'index.html');
  if (routes.length === 0 && folders.size > 0) routes.push({ path: '/' });
  const redirects = choose('redirects');
  if (redirects.length > 0 && (routes.length === 0 || routes[0]?.domain?.startsWith('*')))
    throw errorAt('redirects', 'they point to the first address of http, which must exist and have no wildcard');
  const files = Object.fromEntries(
    [...folders].map(([path, folder]) => [path, staticFolder(context, main, path, folder)]),
  );
  const servesOutput =
    context.project.starter?.isSite && (folders.size === 0 || Object.values(files).includes(siteFolder));
  if (servesOutput && main.tree.find(`${siteFolder}/index.html`) === undefined)
    (context.doubt ?? context.warn)(
      `The built site has no index.html at its top, so its address answers 404. Let the build write that page, or name the folder that has it:  static: {/: ${siteFolder}/FOLDER}`,
    );
  return {
    routes,
    redirects,
    static: files,
    ...(await confirmedFoldersOf(context, main.tree, files)),
    limits: { bodyBytes: choose('limits.body'), timeMs: choose('limits.time') },
    tls: choose('tls'),
    ...routerOptionsOf(context, main.tree, { routes, static: files }, settings),
  };
}

/** Returns the folder in the image. Adds it if necessary, because git usually ignores the output of a build. */
function staticFolder(context: BuildContext, { tree, source }: Draft, urlPath: string, folder: string): string {
  const { keys, errorAt } = context.project.manifest;
  const key = `static.${urlPath}`;
  const path = posix.resolve(source.kind === 'lithos' ? '/' : '/work', folder);
  if (tree.find(path) === undefined && !folder.startsWith('/')) {
    const excluded = keys.files?.filter((pattern) => pattern.startsWith('!')) ?? [];
    tree.addBelow('/work', projectFiles(context, [folder, ...excluded], key));
  }
  if (tree.find(path)?.kind !== 'folder') throw errorAt(key, `${path} is not a folder of the image`);
  const real = tree.resolve(path);
  const link = [...tree.items].find(([each, { kind }]) => kind === 'link' && isBelow(fromBytes(each), real));
  if (link !== undefined) context.warn(`The router does not serve symbolic links such as ${fromBytes(link[0])}.`);
  return real;
}
