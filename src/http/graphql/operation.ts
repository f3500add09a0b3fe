import {
  type DocumentNode,
  type ExecutionResult,
  execute,
  GraphQLError,
  getOperationAST,
  type OperationTypeNode,
  parse,
  SingleFieldSubscriptionsRule,
  specifiedRules,
  validate,
} from 'graphql';
import { maxTokens, measure } from './limits.ts';
import type { Asked } from './messages.ts';
import type { GraphqlService } from './service.ts';

export type Prepared =
  | {
      readonly kind: 'operation';
      readonly type: OperationTypeNode;
      /** Names of the top-level fields. */
      readonly roots: ReadonlySet<string>;
      run(context: object): Promise<ExecutionResult>;
    }
  | { readonly kind: 'bad'; readonly errors: readonly GraphQLError[] };

/** A subscription may have several top-level fields, as in the original. */
const rules = specifiedRules.filter((rule) => rule !== SingleFieldSubscriptionsRule);
const maxErrors = 20;

/** Parses and validates a request. The result can be executed repeatedly. */
export function prepare(service: GraphqlService, { query, operationName, variables }: Asked): Prepared {
  let document: DocumentNode;
  try {
    document = parse(query, { maxTokens: maxTokens });
  } catch (error) {
    // The parser is recursive, so thousands of levels overflow the stack.
    return bad(error instanceof GraphQLError ? error : new GraphQLError('the query is nested too deep'));
  }
  // Must come before validation, whose own cost grows with the square of the number of fields.
  const operation = getOperationAST(document, operationName);
  if (operation === null || operation === undefined) {
    const what =
      operationName === null ? 'choose one of the operations with operationName' : `no operation ${operationName}`;
    return bad(new GraphQLError(document.definitions.length === 0 ? 'the query is empty' : what));
  }
  const measured = measure(document, operation, service.weights);
  if (measured.kind === 'tooMuch') return bad(new GraphQLError(measured.reason));
  const errors = validate(service.schema, document, rules, { maxErrors: maxErrors });
  if (errors.length > 0) return { kind: 'bad', errors };

  return {
    kind: 'operation',
    type: operation.operation,
    roots: measured.roots,
    async run(contextValue) {
      const result = await execute({
        schema: service.schema,
        document,
        rootValue: service.root,
        contextValue,
        operationName: operationName ?? undefined,
        variableValues: variables,
      });
      return result.errors === undefined
        ? result
        : { ...result, errors: result.errors.map((each) => masked(service, each)) };
    },
  };
}

function bad(error: GraphQLError): Prepared {
  return { kind: 'bad', errors: [error] };
}

/** Unexpected errors are logged and not shown to the client. */
function masked(service: GraphqlService, error: GraphQLError): GraphQLError {
  const { originalError } = error;
  if (originalError === undefined || originalError === null || originalError instanceof GraphQLError) return error;
  service.report(`graphql ${error.path?.join('.') ?? ''}`, originalError);
  const { nodes, path } = error;
  return new GraphQLError('internal error', { nodes: nodes ?? null, path: path ?? null });
}
