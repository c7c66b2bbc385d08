import type { JsonMap } from '../../../src/api/formats/json.ts';
import type { ApiResponse, ApiServerProcess as Server } from '../../e2e/apiserver-process.ts';
import { eventually } from '../../e2e/live-cluster.ts';
import { shareOf } from '../../thorough.ts';
import { mutated, type Mutation } from '../../api/specimens/mutations.ts';
import type { Specimen } from '../../api/specimens/specimens.ts';
import { statementsOf } from './statements.ts';
import { isOutsideStatus, operations } from './operations.ts';

/** What only one of the two said to a question. */
export interface Difference {
  /** `update Service spec.ports.0.port = -1` */
  readonly question: string;
  readonly real: readonly string[];
  readonly ours: readonly string[];
}

/**
 * The servers set the status of these kinds shortly after creation. Each pattern matches the final status.
 */
const settled: Readonly<Record<string, RegExp>> = {
  APIService: /"Available"/,
  CustomResourceDefinition: /InitialNamesAccepted/,
  FlowSchema: /"Dangling"/,
};
const merging = { 'content-type': 'application/merge-patch+json' };
const stride = 61;

/**
 * Asks both servers to create these mutations of a specimen, and then in all other `ways` to make it of the specimen; all as dry runs.
 * Yields one difference for each question, which is empty where the answers are the same.
 */
export async function* compare(
  real: Server,
  ours: Server,
  specimen: Specimen,
  all: readonly Mutation[],
): AsyncGenerator<Difference> {
  const { name, object, resource, collection } = specimen;
  const both = <T>(work: (server: Server) => Promise<T>): Promise<[T, T]> =>
    Promise.all([work(real), work(ours)]);
  async function* each(
    verb: string,
    mutations: readonly Mutation[],
    ask: (server: Server, mutation: Mutation) => Promise<ApiResponse>,
  ): AsyncGenerator<Difference> {
    for (const mutation of shareOf(mutations, stride)) {
      const [one, other] = await Promise.all([ask(real, mutation).catch(asPanic), ask(ours, mutation)]);
      const value = JSON.stringify(mutation.value)?.slice(0, 60);
      const question = `${verb} ${resource.kind} ${mutation.path.join('.')} = ${value}`;
      yield { question, real: saidOnlyBy(one, other), ours: saidOnlyBy(other, one) };
    }
  }

  yield* each('create', all.filter(isOutsideStatus), (server, mutation) =>
    server.ask('POST', `${collection}?dryRun=All`, mutated(object, mutation)),
  );

  const path = `${collection}/${name}`;
  await both((server) => server.demand('POST', collection, object));
  if (object['status'] !== undefined)
    await both((server) => server.demand('PATCH', `${path}/status`, { status: object['status'] }, merging));
  for (const server of [real, ours]) {
    const isSettled = async (): Promise<boolean> =>
      settled[resource.kind]?.test(JSON.stringify(await server.demand('GET', path))) ?? true;
    await eventually(`${name} has its status`, 60_000, isSettled);
  }
  const stored = new Map<Server, JsonMap>(
    await both(async (server) => [server, await server.demand('GET', path)] as const),
  );
  for (const [verb, way] of Object.entries(operations)) {
    const { method = 'PUT', subresource, query = '', headers, isOfSpecimen = false, accepts: takes } = way;
    if (subresource !== undefined && !resource.subresources.some((one) => one.name === subresource)) continue;
    const url = `${path}${subresource === undefined ? '' : `/${subresource}`}?dryRun=All&fieldManager=other${query}`;
    yield* each(verb, all.filter(takes), (server, mutation) =>
      server.ask(method, url, mutated(isOfSpecimen ? object : stored.get(server), mutation), headers),
    );
  }
  await both((server) => server.demand('DELETE', `${path}?propagationPolicy=Background`));
}

/** kube-apiserver resets the connection when a handler panics. */
function asPanic(error: NodeJS.ErrnoException): ApiResponse {
  if (error.code !== 'ECONNRESET') throw error;
  return { status: 500, warnings: [], body: { message: 'panic' } };
}

/** The statements of `answer` that `other` lacks; just `accepted` where only the other is a refusal. */
export function saidOnlyBy(answer: ApiResponse, other: ApiResponse): readonly string[] {
  if (answer.status < 300 && other.status >= 300) return ['accepted'];
  const shared = statementsOf(other);
  return [...statementsOf(answer)].filter((line) => !shared.has(line));
}
