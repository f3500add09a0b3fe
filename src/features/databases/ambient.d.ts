/** The bundler imports a shell script as text (scripts/bundle.mjs, vitest.config.ts). */
declare module '*.sh' {
  const text: string;
  export = text;
}
