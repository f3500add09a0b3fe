declare const STELLWERK_VERSION: string | undefined;

/** The bundler sets it from package.json. It is "source" if TypeScript runs without a bundle (tests). */
export const version: string = typeof STELLWERK_VERSION === 'string' ? STELLWERK_VERSION : 'source';
