// What a deployment reads of the overview. The complete types belong to the agent, which imports this folder.

export interface ProblemSubset {
  readonly kind: string;
  readonly message: string;
  readonly advice: string;
  readonly host: string | null;
  readonly instance: string | null;
  readonly symptoms?: readonly ProblemSubset[];
}

export interface OverviewSubset {
  readonly nodes: readonly {
    readonly hostname: string;
    readonly leader: boolean;
    readonly liveness: 'alive' | 'suspect' | 'dead';
    readonly renderedHash: string | null;
    readonly failedRoles: readonly string[];
  }[];
  readonly problems: readonly ProblemSubset[];
  readonly schedule: { readonly hash: string } | null;
}
