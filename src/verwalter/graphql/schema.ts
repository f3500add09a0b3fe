import { buildSchema, type GraphQLSchema } from 'graphql';

/** The schema, with the names of the original. GraphQL explorers show the texts in quotes. */
const definition = `
"Milliseconds since 1970."
scalar Timestamp
"Any JSON."
scalar Json

type Query { status: Status! }
"Sends the status immediately and after each change."
type Subscription { status: Status! }
type Mutation {
  "Does nothing. To make changes, send an action with POST /v1/action."
  noop: Okay!
}
type Okay { ok: Boolean! }

type Status {
  version: String!
  "32 hex digits."
  id: String!
  name: String!
  hostname: String!
  defaultFrontend: String!
  numErrors: Int!
  "ok, fetching, waiting or unstable."
  scheduleStatus: String!
  "Pid, memory and CPU time of this process."
  selfReport: Json
  threadsReport: Json
  roles: Roles!
  peers: Peers!
  election: Election!
  "The last known schedule, or null."
  schedule: Schedule
  fetch: Fetch!
  leader: Leader
}
type Roles {
  number: Int!
  "Their names, in order."
  failed: [String!]!
}
type Peers {
  number: Int!
  timestamp: Timestamp
  errorneous: [ErroneousPeer!]!
}
type ErroneousPeer {
  id: String!
  name: String!
  hostname: String!
  errors: Int!
}
type Election {
  isLeader: Boolean!
  "A leader is known."
  isStable: Boolean!
  "Id of the candidate that this node votes for, while there is no leader."
  promoting: String
  numVotesForMe: Int
  neededVotes: Int!
  epoch: Float!
  "When this node acts next, if nothing happens before."
  deadline: Timestamp
  lastStableTimestamp: Timestamp
}
type Schedule {
  timestamp: Timestamp!
  hash: String!
  data: Json!
  origin: String!
}
enum FetchState { UNSTABLE STABLE_LEADER PREFETCHING REPLICATING }
type Fetch { state: FetchState! }
type Leader {
  id: String!
  name: String!
  hostname: String!
  addr: String!
  schedule: Json
  debugForced: Boolean!
}
`;

export const schema: GraphQLSchema = buildSchema(definition);
