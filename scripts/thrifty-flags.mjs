/**
 * The daemons of a test end before saved memory or most optimized code pays off, so these flags save a seventh of their
 * CPU time.
 */
export const thriftyFlags = [
  '--no-optimize-for-size',
  '--no-flush-bytecode',
  '--no-memory-reducer',
  '--single-threaded-gc',
  '--no-opt',
];
