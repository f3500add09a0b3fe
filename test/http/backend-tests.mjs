/**
 * The tests that depend on the HTTP backend. The other tests of HTTP run only with the current Node.js. The first fails if
 * the binary of uWebSockets.js does not load.
 * @type {readonly string[]}
 */
export const backendTests = [
  'test/http/choose-backend.test.ts',
  'test/integration/http/server.test.ts',
  'test/http/streams.test.ts',
  'test/http/peer-streams.test.ts',
  'test/http/wire.test.ts',
];
