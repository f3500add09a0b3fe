import type * as agent from '../../../src/agent/overview/api.ts';
import type * as problems from '../../../src/agent/problems/model/problem.ts';
import type { EndpointName, Target } from '../../../src/http/endpoint.ts';

/** Local aliases for the agent's response types. */
export type Overview = agent.Overview;
export type Problem = problems.Problem;
export type NodeOverview = agent.OverviewNode;
export type Liveness = NodeOverview['liveness'];
export type Container = agent.ContainerReport;
export type ContainerEnd = agent.LastEnd;
export type PlotAnswer = agent.Plots;
export type PlotFigures = agent.PlotFigures;

export type QueryOf<N extends EndpointName> = NonNullable<Target<N>['query']>;
