/**
 * Sums with the rounding error of each addition kept apart (Neumaier's algorithm, as in Prometheus), so that small
 * values are not lost beside large ones.
 */
export class ExactSum {
  #sum = 0;
  #error = 0;

  add(value: number): void {
    const next = this.#sum + value;
    if (next === Number.POSITIVE_INFINITY || next === Number.NEGATIVE_INFINITY) this.#error = 0;
    else if (Math.abs(this.#sum) >= Math.abs(value)) this.#error += this.#sum - next + value;
    else this.#error += value - next + this.#sum;
    this.#sum = next;
  }

  scale(factor: number): void {
    this.#sum *= factor;
    this.#error *= factor;
  }

  /** The sum without its rounding error. */
  get rough(): number {
    return this.#sum;
  }

  get value(): number {
    return Math.abs(this.#sum) === Number.POSITIVE_INFINITY ? this.#sum : this.#sum + this.#error;
  }

  /** Dividing both parts on their own loses less. */
  dividedBy(count: number): number {
    const sum = this.#sum / count;
    return Math.abs(sum) === Number.POSITIVE_INFINITY ? sum : sum + this.#error / count;
  }
}

export function sumOf(values: Iterable<number>): number {
  const sum = new ExactSum();
  for (const value of values) sum.add(value);
  return sum.value;
}

/** Also of numbers whose sum is too large for a number. */
export function meanOf(values: Iterable<number>): number {
  let sum = new ExactSum();
  let isMean = false;
  let count = 0;
  for (const value of values) {
    count += 1;
    if (!isMean) {
      const before = sum.rough;
      if (count === 1 || Math.abs(before + value) !== Number.POSITIVE_INFINITY) {
        sum.add(value);
        continue;
      }
      isMean = true;
      sum.scale(1 / (count - 1));
      if (Math.abs(before) === Number.POSITIVE_INFINITY) {
        sum = new ExactSum();
        sum.add(before);
      }
    }
    sum.scale((count - 1) / count);
    sum.add(value / count);
  }
  return isMean ? sum.value : sum.dividedBy(count);
}

/** The mean square of the distances from the mean. */
export function varianceOf(values: Iterable<number>): number {
  const mean = new ExactSum();
  const squares = new ExactSum();
  let count = 0;
  for (const value of values) {
    count += 1;
    const delta = value - mean.value;
    mean.add(delta / count);
    squares.add(delta * (value - mean.value));
  }
  return squares.value / count;
}

/** NaN is the smallest value. Quantiles below 0 and above 1 are infinite. */
export function quantileOf(values: readonly number[], q: number): number {
  if (Number.isNaN(q) || values.length === 0) return Number.NaN;
  if (q < 0) return Number.NEGATIVE_INFINITY;
  if (q > 1) return Number.POSITIVE_INFINITY;
  const sorted = values.toSorted((a, b) => (Number.isNaN(a) ? -1 : Number.isNaN(b) ? 1 : a - b));
  const rank = q * (sorted.length - 1);
  const low = sorted[Math.floor(rank)] ?? Number.NaN;
  const high = sorted[Math.min(Math.floor(rank) + 1, sorted.length - 1)] ?? Number.NaN;
  const weight = rank - Math.floor(rank);
  return low * (1 - weight) + high * weight;
}
