// The servers that their makers intend only for development.
import { programsOf, type Scripts, type StartedProgram } from './shell-commands.ts';

export interface DevelopmentServer {
  /** How people call it, for messages. */
  readonly name: string;
  /**
   * - `watcher` runs a real server, and restarts it when a file changes.
   * - `bundler` serves a front end that a build would turn into files.
   * - `other` is the development mode of a framework that has another server for production.
   */
  readonly kind: 'watcher' | 'bundler' | 'other';
}

/** `command` matches the program and its arguments, joined by spaces. */
type Row = readonly [name: string, kind: DevelopmentServer['kind'], command: RegExp];

/** A program with one of these options or verbs anywhere among its arguments. */
const having = (program: string, word: string): RegExp => new RegExp(`^(?:${program})(?: .*)? (?:${word})(?:[ =]|$)`);
/** A program with one of these verbs first. */
const doing = (program: string, verb: string): RegExp => new RegExp(`^(?:${program})(?: (?:${verb}))(?: |$)`);
/** A program that serves unless it has one of these arguments. */
const unless = (program: string, word = '--version|--help'): RegExp =>
  new RegExp(`^(?:${program})(?!(?: .*)? (?:${word})(?: |$))(?: |$)`);

const table: readonly Row[] = [
  // Python
  ['manage.py runserver', 'other', having('manage\\.py|django-admin|django', 'runserver(?:_plus)?')],
  ['flask run', 'other', having('flask', 'run')],
  ['fastapi dev', 'watcher', doing('fastapi', 'dev')],
  ['fastapi --reload', 'watcher', having('fastapi', '--reload')],
  ['uvicorn --reload', 'watcher', having('uvicorn', '--reload')],
  ['gunicorn --reload', 'watcher', having('gunicorn', '--reload')],
  ['hypercorn --reload', 'watcher', having('hypercorn', '--reload')],
  ['watchfiles', 'watcher', unless('watchfiles')],
  ['watchmedo', 'watcher', doing('watchmedo', 'auto-restart')],
  ['mkdocs serve', 'bundler', doing('mkdocs', 'serve')],
  // PHP
  ['php artisan serve', 'other', doing('artisan', 'serve')],
  ['php -S', 'other', /^php[\d.]*(?: -\S+(?: [^-]\S*)?)* -S/],
  ['symfony serve', 'other', doing('symfony', 'serve|server:start')],
  // Ruby. Without an environment in the command, that of the image decides.
  ['rails server', 'other', /^rails (?:s|server)(?: .*)? (?:-e ?|--environment[ =]|RAILS_ENV=)development(?: |$)/],
  ['jekyll serve', 'bundler', doing('jekyll', 'serve|server|s')],
  ['rerun', 'watcher', unless('rerun')],
  // Go and Rust
  ['air', 'watcher', unless('air', 'init|-v')],
  ['CompileDaemon', 'watcher', unless('CompileDaemon')],
  ['reflex', 'watcher', having('reflex', '-s|--start-service')],
  ['hugo server', 'bundler', doing('hugo', 'server|serve')],
  ['cargo watch', 'watcher', /^cargo[ -]watch(?: |$)/],
  ['watchexec', 'watcher', unless('watchexec')],
  ['trunk serve', 'bundler', doing('trunk', 'serve')],
  ['zola serve', 'bundler', doing('zola', 'serve')],
  // Java and .NET
  ['spring-boot:run', 'other', having('mvnw?', 'spring-boot:run')],
  ['bootRun', 'other', having('gradlew?', '(?:\\S*:)?bootRun')],
  ['quarkus:dev', 'other', having('mvnw?|gradlew?', 'quarkus:dev|(?:\\S*:)?quarkusDev')],
  ['quarkus dev', 'other', doing('quarkus', 'dev')],
  ['dotnet watch', 'watcher', doing('dotnet', 'watch')],
  // JavaScript servers
  ['nodemon', 'watcher', unless('nodemon')],
  ['node --watch', 'watcher', /^node(?: -\S+(?: [^-]\S*)?)* --watch(?:-path)?(?:[ =]|$)/],
  ['tsx watch', 'watcher', /^tsx (?:watch|(?:-\S+ )*--watch)(?: |$)/],
  ['ts-node-dev', 'watcher', unless('ts-node-dev|tsnd')],
  ['node-dev', 'watcher', unless('node-dev')],
  ['bun --hot', 'watcher', /^bun(?: run)?(?: -\S+)* --hot(?: |$)/],
  ['bun --watch', 'watcher', /^bun(?: run)?(?: -\S+)* --watch(?: |$)/],
  ['deno --watch', 'watcher', having('deno (?:run|serve)', '--watch(?:-hmr)?')],
  ['nest start --watch', 'watcher', having('nest start', '--watch|-w')],
  ['next dev', 'other', /^next(?: dev(?: |$)| -|$)/],
  ['nuxt dev', 'other', /^nux[ti](?: dev(?: |$)| -|$)/],
  ['remix dev', 'other', doing('remix', 'dev|vite:dev')],
  ['react-router dev', 'other', doing('react-router', 'dev')],
  ['strapi develop', 'other', doing('strapi', 'develop|dev')],
  ['wrangler dev', 'other', doing('wrangler', 'dev')],
  // JavaScript front ends
  ['vite preview', 'bundler', having('vite', 'preview')],
  ['vite', 'bundler', unless('vite', 'build|optimize|--version|--help')],
  ['astro dev', 'bundler', doing('astro', 'dev')],
  ['astro preview', 'bundler', doing('astro', 'preview')],
  ['ng serve', 'bundler', doing('ng', 'serve|s|dev')],
  ['webpack serve', 'bundler', /^webpack(?:-dev-server|(?:-cli)? (?:serve|server|s))(?: |$)/],
  ['react-scripts start', 'bundler', doing('react-scripts', 'start')],
  ['craco start', 'bundler', doing('craco', 'start')],
  ['react-app-rewired start', 'bundler', doing('react-app-rewired', 'start')],
  ['vue-cli-service serve', 'bundler', doing('vue-cli-service', 'serve')],
  ['parcel', 'bundler', unless('parcel', 'build|watch|--version|--help')],
  ['rsbuild dev', 'bundler', /^rsbuild(?: (?:dev|preview)(?: |$)| -|$)/],
  ['rspack serve', 'bundler', doing('rspack', 'serve|dev')],
  ['esbuild --serve', 'bundler', having('esbuild', '--serve|--servedir')],
  ['eleventy --serve', 'bundler', having('eleventy', '--serve')],
  ['gatsby develop', 'bundler', doing('gatsby', 'develop')],
  ['gatsby serve', 'bundler', doing('gatsby', 'serve')],
  ['docusaurus start', 'bundler', doing('docusaurus', 'start')],
  ['vitepress dev', 'bundler', unless('vitepress', 'build|init|--version|--help')],
  ['vuepress dev', 'bundler', doing('vuepress', 'dev')],
  ['hexo server', 'bundler', doing('hexo', 'server|s')],
  ['expo start', 'bundler', doing('expo', 'start')],
  ['ember serve', 'bundler', doing('ember', 'serve|server|s')],
  ['live-server', 'bundler', unless('live-server')],
  ['browser-sync', 'bundler', unless('browser-sync', 'init|--version|--help')],
];

function serverOf({ program, args, variables }: StartedProgram): readonly DevelopmentServer[] {
  const environment = variables.filter((each) => program === 'rails' && each.startsWith('RAILS_ENV=')).slice(-1);
  const text = [program, ...args, ...environment].join(' ');
  const row = table.find(([, , command]) => command.test(text));
  return row === undefined ? [] : [{ name: row[0], kind: row[1] }];
}

/**
 * Returns the development server that a shell command line starts. With the `scripts` of a package.json, it follows
 * `npm run NAME`. If the line starts several, a bundler comes last, because the others show that there is a program.
 */
export function developmentServerOf(commandLine: string, scripts: Scripts = {}): DevelopmentServer | undefined {
  const servers = programsOf(commandLine, scripts).flatMap(serverOf);
  return servers.find(({ kind }) => kind !== 'bundler') ?? servers[0];
}

/** The name of that server. */
export function developmentServerIn(commandLine: string, scripts: Scripts = {}): string | undefined {
  return developmentServerOf(commandLine, scripts)?.name;
}
