/** The bundler imports a Lua file as text (scripts/bundle.mjs, vitest.config.ts). */
declare module '*.lua' {
  const text: string;
  export = text;
}

/** The parts of the WebAssembly API that this folder uses. The types of Node.js do not declare them. */
declare namespace WebAssembly {
  class Module {
    constructor(bytes: Uint8Array);
    static imports(module: Module): { module: string; name: string }[];
  }
  class Instance {
    constructor(module: Module, imports: object);
    readonly exports: Record<string, unknown>;
  }
  interface Memory {
    readonly buffer: ArrayBuffer;
    grow(pages: number): number;
  }
  interface Table {
    readonly length: number;
    grow(by: number): number;
    get(index: number): unknown;
    set(index: number, value: unknown): void;
  }
}
