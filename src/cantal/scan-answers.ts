import pLimit from 'p-limit';

/**
 * Shares one answer among all clients that request the same data of a scan. Answers are created one after another, so
 * that readers use only a part of the thread pool.
 */
export interface ScanAnswers<Answer> {
  get(question: string, make: () => Promise<Answer>): Promise<Answer>;
  /** Called when there is a newer scan. */
  forget(): void;
}

/** Number of different answers kept for a scan. A scraper needs one or two, and an answer may have 16 MB. */
const maxKept = 4;

export function scanAnswers<Answer>(): ScanAnswers<Answer> {
  const known = new Map<string, Promise<Answer>>();
  const inTurn = pLimit(1);

  return {
    get(question, make) {
      const before = known.get(question);
      if (before !== undefined) return before;
      const answer = inTurn(make);
      known.set(question, answer);
      // A failed answer is removed, because the next attempt may succeed.
      answer.catch(() => {
        if (known.get(question) === answer) known.delete(question);
      });
      const [oldest] = known.keys();
      if (known.size > maxKept && oldest !== undefined) known.delete(oldest);
      return answer;
    },
    forget: () => known.clear(),
  };
}
