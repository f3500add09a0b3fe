const pageBytes = 65_536;
const zeros = Buffer.alloc(pageBytes);

/**
 * Records the contents of a WebAssembly memory and returns a function that restores every byte of it. Pages that are
 * still zero are neither copied nor written, so they need no physical memory.
 */
export function memoryImage(memory: Buffer): () => void {
  const pages = Array.from({ length: memory.length / pageBytes }, (_, index) => {
    const page = memory.subarray(index * pageBytes, (index + 1) * pageBytes);
    return { page, saved: page.equals(zeros) ? zeros : Buffer.from(page) };
  });
  return () => {
    for (const { page, saved } of pages) if (!page.equals(saved)) page.set(saved);
  };
}
