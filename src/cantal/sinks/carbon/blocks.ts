const linesPerBlock = 200;
/** The longest number that JavaScript writes, such as -0.0000012345678901234567, and the blank before it. */
const mostNumberBytes = 26;

/**
 * Writes one line for each finite value, and returns them in blocks. `paths` are ASCII.
 *
 * Strings that exist for more than a moment move to V8's old generation, and the agent would grow by a megabyte at each
 * interval. So the lines are written outside the heap and become one string at the end. The numbers are written by
 * JSON.stringify(), because String() keeps each text in a cache.
 */
export function blocksOf(paths: readonly string[], values: Float64Array, seconds: number): readonly string[] {
  const ending = ` ${seconds}\n`;
  const bytes = Buffer.allocUnsafeSlow(
    paths.reduce((sum, { length }) => sum + length + mostNumberBytes + ending.length, 0),
  );
  const ends = [0];
  let size = 0;
  for (let first = 0; first < paths.length; first += linesPerBlock) {
    const numbers: number[] = [];
    for (let at = first; at < Math.min(paths.length, first + linesPerBlock); at++) numbers.push(values[at]!);
    const texts = JSON.stringify(numbers).slice(1, -1).split(',');
    let block = '';
    for (let at = 0; at < texts.length; at++) {
      if (texts[at] !== 'null') block += `${paths[first + at]} ${texts[at]}${ending}`;
    }
    size += bytes.write(block, size, 'latin1');
    if (block !== '') ends.push(size);
  }
  const text = bytes.toString('latin1', 0, size);
  return ends.slice(1).map((end, index) => text.slice(ends[index], end));
}
