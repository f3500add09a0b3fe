import type { HostSettings } from '../../../apps/model/host-settings.ts';
import type { LogAnswer } from '../../../apps/model/logs.ts';
import { appOfSandbox } from '../../../apps/model/names.ts';
import { requestLogOf } from '../../../apps/router/layout.ts';
import { askPeer } from '../../../http/peers/ask-peer.ts';
import type { PeerClient } from '../../../http/peers/peer-http.ts';
import { loadMaster } from '../../../lithos/config/master.ts';
import type { Member, Peers } from '../../../verwalter/ports.ts';
import { askForLogs, type LogQuestion, logHosts, merged, type NoLog, whyNoLog } from '../cluster-logs.ts';
import { logsContract } from '../contract.ts';
import type { Found, Search } from '../messages.ts';
import { type Searcher, searchTimeoutMs } from './thread.ts';

export interface LogSearchOptions {
  readonly peers: Pick<Peers, 'self' | 'members'>;
  readonly http: Pick<PeerClient, 'postOnce'>;
  readonly searcher: Searcher;
  readonly masterFile: string;
  readonly settings: () => HostSettings | null;
}

export interface LogSearch {
  /** Searches the files of this host. */
  own(search: Search): Promise<Found>;
  all(question: LogQuestion & Search): Promise<LogAnswer | NoLog>;
}

const peerTimeoutMs = searchTimeoutMs + 2_000;
const maxAnswerBytes = 64 * 1024 * 1024;

/** Each host searches its own files, so that only matches cross the network. */
export function logSearch({ peers, http, searcher, masterFile, settings }: LogSearchOptions): LogSearch {
  async function own(search: Search): Promise<Found> {
    const [app, host] = [appOfSandbox(search.name.sandbox), settings()];
    const nothing = { lines: [], more: false, notes: [], others: [] };
    if (app !== null && search.name.requests)
      return host === null ? nothing : searcher({ ...search, place: { requests: requestLogOf(host, app) } });
    const loaded = loadMaster(masterFile);
    return loaded.kind === 'refused' ? nothing : searcher({ ...search, place: { folder: loaded.master.stdioLogDir } });
  }

  function ofPeer({ addr }: Member, body: Search): Promise<Found> {
    const request = { addr, query: { urgent: true }, body, timeoutMs: peerTimeoutMs, maxBytes: maxAnswerBytes };
    return askPeer(http, logsContract, 'POST /v1/peer/log-search', { ...request, isOnce: true });
  }

  return {
    own,
    async all(question) {
      const { name, lines, since, until, pattern } = question;
      const search = { name, lines, since, until, pattern };
      const asked = { own: () => own(search), other: (member: Member) => ofPeer(member, search) };
      const answers = await Promise.all(logHosts(peers, question.host).map((host) => askForLogs(peers, host, asked)));
      const more = answers.some(({ answer }) => answer?.more);
      if (!answers.some(({ answer }) => answer?.others === null)) return whyNoLog(question, answers);
      const count = answers.reduce((sum, { answer }) => sum + (answer?.lines.length ?? 0), 0);
      return { ...merged(answers, lines), more: more || count > lines };
    },
  };
}
