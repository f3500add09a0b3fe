const pageBytes = 65_536;
const zeros = Buffer.alloc(pageBytes);

/**
 * Records the contents of a WebAssembly memory and returns a function that restores every byte of it, also after it has
 * grown. That function returns the end of the last page that it had to change. Pages that are still zero are neither
 * copied nor written, so they need no physical memory.
 */
export function memoryImage(initial: Buffer): (memory: Buffer) => number {
  const saved = Array.from({ length: initial.length / pageBytes }, (_, index) => {
    const page = initial.subarray(index * pageBytes, (index + 1) * pageBytes);
    return page.equals(zeros) ? zeros : Buffer.from(page);
  });
  return (memory) => {
    let changedBytes = 0;
    for (let at = 0; at < memory.length; at += pageBytes) {
      const page = saved[at / pageBytes] ?? zeros;
      if (page.compare(memory, at, at + pageBytes) === 0) continue;
      memory.set(page, at);
      changedBytes = at + pageBytes;
    }
    return changedBytes;
  };
}
