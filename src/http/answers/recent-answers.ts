import type { AccessControl, Asked } from '../access/access.ts';
import { smallBytes } from './respond.ts';
import type { Answer } from './written-answer.ts';

/** What selects an answer, besides the URL. */
interface Wish {
  readonly accept: string;
  readonly acceptEncoding: string;
}

type Reader = Extract<ReturnType<AccessControl['decide']>, { readonly kind: 'granted' }>;

/**
 * The last small answer for each URL. Repeating it takes a fraction of the time of a handler, because it needs neither
 * promises nor a turn. Each client still passes access control.
 */
export interface RecentAnswers {
  keep(asked: Asked, wish: Wish, reader: Reader, answer: Answer): void;
  /** `askedOf` is called only if there is an answer. */
  find(target: string, wish: Wish, askedOf: (kept: Pick<Asked, 'localAlways'>) => Asked): Answer | null;
}

const maxKept = 64;

export function recentAnswers(access: AccessControl): RecentAnswers {
  const kept = new Map<string, Wish & Pick<Asked, 'localAlways'> & { reader: Reader; answer: Answer }>();
  return {
    keep({ signed, localAlways = false }, { accept, acceptEncoding }, reader, answer) {
      const { body } = answer;
      if (answer.reuse === undefined || body.length > smallBytes) return;
      if (kept.size >= maxKept) kept.clear();
      const ready = { ...answer, body: typeof body === 'string' ? Buffer.from(body) : body };
      kept.set(signed.target, { accept, acceptEncoding, localAlways, reader, answer: ready });
    },
    find(target, { accept, acceptEncoding }, askedOf) {
      const found = kept.get(target);
      if (found?.accept !== accept || found.acceptEncoding !== acceptEncoding) return null;
      const asked = askedOf(found);
      if (asked.proof !== null || access.originProblem(asked, false) !== null) return null;
      const decision = access.decide(asked, Date.now());
      const isSameReader =
        decision.kind === 'granted' &&
        decision.renewed === undefined &&
        decision.principal === found.reader.principal &&
        decision.grant?.role === found.reader.grant?.role &&
        decision.grant?.schedulerRoles === found.reader.grant?.schedulerRoles &&
        decision.grant?.logs === found.reader.grant?.logs &&
        decision.grant?.sees === found.reader.grant?.sees;
      if (!isSameReader) return null;
      if (found.answer.reuse?.() === true) return found.answer;
      kept.delete(target);
      return null;
    },
  };
}
