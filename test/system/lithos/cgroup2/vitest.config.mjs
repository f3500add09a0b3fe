// The config of the checkout reads all test files and sets up all projects, which is slow under User Mode Linux.
// biome-ignore lint/style/noDefaultExport: Vitest requires it.
export default {
  test: {
    include: ['test/system/lithos/limits.test.ts'],
    // As in the project `system`.
    testTimeout: 240_000,
    hookTimeout: 240_000,
    expect: { poll: { timeout: 60_000, interval: 20 } },
  },
};
