import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { Answer } from '../../../src/http/endpoint.ts';
import { nothingPolled, type Polled, usePoll } from './poll.ts';

export type Status = Answer<'GET /status'>;

const everyMs = 5_000;

export const StatusContext = createContext<Polled<Status>>(nothingPolled);

/** Call once for the whole page. */
export function useStatusPoll(): Polled<Status> {
  return usePoll('GET /status', everyMs);
}
export function useStatus(): Polled<Status> {
  return useContext(StatusContext);
}
