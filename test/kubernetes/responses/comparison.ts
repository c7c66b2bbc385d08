import type { JsonMap } from '../../../src/api/formats/json.ts';
import type { ApiResponse, ApiServerProcess as Server } from '../../e2e/apiserver-process.ts';
import { eventually } from '../../e2e/live-cluster.ts';
import { shareOf } from '../../thorough.ts';
import { mutated, type Mutation } from '../../api/specimens/mutations.ts';
import type { Specimen } from '../../api/specimens/specimens.ts';
import { digestOf, type Difference } from '../known-differences.ts';
import { statementsOf } from './statements.ts';
import { isOutsideStatus, operations } from './operations.ts';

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
const valueCharsMax = 40;

/**
 * Sends each mutation of a specimen to both servers as a dry run: first as a create, then through each of
 * `operations`. Yields a difference for every request, which is empty if the responses are equal.
 */
export async function* compare(
  upstream: Server,
  drydock: Server,
  specimen: Specimen,
  all: readonly Mutation[],
): AsyncGenerator<Difference> {
  const { name, object, resource, collection } = specimen;
  const both = <T>(work: (server: Server) => Promise<T>): Promise<[T, T]> =>
    Promise.all([work(upstream), work(drydock)]);
  async function* each(
    verb: string,
    mutations: readonly Mutation[],
    send: (server: Server, mutation: Mutation) => Promise<ApiResponse>,
  ): AsyncGenerator<Difference> {
    for (const mutation of shareOf(mutations, stride)) {
      const responses = await Promise.all([send(upstream, mutation).catch(asPanic), send(drydock, mutation)]);
      yield diffResponses(identifyRequest(verb, resource.kind, mutation), ...responses);
    }
  }

  yield* each('create', all.filter(isOutsideStatus), (server, mutation) =>
    server.request('POST', `${collection}?dryRun=All`, mutated(object, mutation)),
  );

  const path = `${collection}/${name}`;
  await both((server) => server.requestOk('POST', collection, object));
  if (object['status'] !== undefined)
    await both((server) =>
      server.requestOk('PATCH', `${path}/status`, { status: object['status'] }, merging),
    );
  for (const server of [upstream, drydock]) {
    const isSettled = async (): Promise<boolean> =>
      settled[resource.kind]?.test(JSON.stringify(await server.requestOk('GET', path))) ?? true;
    await eventually(`${name} has its status`, 60_000, isSettled);
  }
  const stored = new Map<Server, JsonMap>(
    await both(async (server) => [server, await server.requestOk('GET', path)] as const),
  );
  for (const [verb, operation] of Object.entries(operations)) {
    const { method = 'PUT', subresource, query = '', headers, isOfSpecimen = false, accepts } = operation;
    if (subresource !== undefined && !resource.subresources.some((one) => one.name === subresource)) continue;
    const url = `${path}${subresource === undefined ? '' : `/${subresource}`}?dryRun=All&fieldManager=other${query}`;
    yield* each(verb, all.filter(accepts), (server, mutation) =>
      server.request(method, url, mutated(isOfSpecimen ? object : stored.get(server), mutation), headers),
    );
  }
  await both((server) => server.requestOk('DELETE', `${path}?propagationPolicy=Background`));
}

/** kube-apiserver resets the connection when a handler panics. */
function asPanic(error: NodeJS.ErrnoException): ApiResponse {
  if (error.code !== 'ECONNRESET') throw error;
  return { status: 500, warnings: [], body: { message: 'panic' } };
}

/** Returns an identifier such as `update Service spec.ports.0.port = -1`. A long value is abbreviated with a hash. */
export function identifyRequest(verb: string, kind: string, { path, value }: Mutation): string {
  const json = String(JSON.stringify(value));
  const shortened =
    json.length <= valueCharsMax ? json : `${json.slice(0, valueCharsMax - 10)}…#${digestOf(json)}`;
  return `${verb} ${kind} ${path.join('.')} = ${shortened}`;
}

export function diffResponses(request: string, upstream: ApiResponse, drydock: ApiResponse): Difference {
  return {
    request,
    upstream: findUniqueStatements(upstream, drydock),
    drydock: findUniqueStatements(drydock, upstream),
  };
}

/** Returns the statements of `response` that `other` lacks, or just `accepted` if only `other` is a rejection. */
function findUniqueStatements(response: ApiResponse, other: ApiResponse): readonly string[] {
  if (response.status < 300 && other.status >= 300) return ['accepted'];
  const shared = statementsOf(other);
  return [...statementsOf(response)].filter((line) => !shared.has(line));
}
