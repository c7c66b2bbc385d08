import { decodeUtf8, encodeUtf8 } from '../../../../src/base/bytes.ts';
import { must } from '../../../../src/base/assert.ts';
import type { HttpRequest, HttpResponse } from '../../../../src/platform/http.ts';
import type { Platform } from '../../../../src/platform/platform.ts';
import type { Actor, WorkloadContext } from '../workload.ts';
import { TopicClient } from './topic-client.ts';
import {
  collectionOf,
  namesOf,
  namespace,
  tenantUser,
  topicsHost,
  webhookPort,
  type Topic,
} from './topic.ts';
import { tenantNamespace, tenantTopic, topics, type TopicName } from './topics.ts';

/** By this time the scenario's objects usually exist, so the clients cannot take the addresses that they need. */
const startMillis = 3500;
const requestsPerRound = 3;
/**
 * Time for a new definition to become established. If that takes longer, its first objects are only rejected.
 */
const establishMillis = 200;
const retryMillis = 1000;
const cleanupAttemptsMax = 30;

export function topicActors(names: readonly TopicName[], pauseMillis: number): readonly Actor[] {
  const chosen = names.map((name): Topic => topics[name]);
  const administrator: Actor = {
    name: topicsHost,
    run: (platform, context) => administer(platform, context, chosen, pauseMillis),
  };
  const tenant: Actor = {
    name: tenantUser,
    groups: [],
    async run(platform, context) {
      await platform.clock.sleep(startMillis);
      await race(
        platform,
        context,
        new TopicClient(platform, must(context.apiAddresses)),
        tenantTopic,
        pauseMillis,
      );
    },
  };
  return [...(names.length > 0 ? [administrator] : []), ...(names.includes('access') ? [tenant] : [])];
}

async function administer(
  platform: Platform,
  context: WorkloadContext,
  chosen: readonly Topic[],
  pauseMillis: number,
): Promise<void> {
  const { clock, network } = platform;
  const client = new TopicClient(platform, must(context.apiAddresses));
  await network.http.serve(
    { host: topicsHost, port: webhookPort },
    (request) => convert(request, platform, context),
    { tls: 'mutual' },
  );
  await clock.sleep(startMillis);
  await client.create(tenantNamespace, namespace);
  const subjects = chosen.flatMap((topic) => topic.subjects);
  for (const subject of new Set(subjects)) {
    await client.create(subject, namesOf(subject)[0]!);
    // The objects of a new definition are rejected until it is established.
    if (subject.type.endsWith(' CustomResourceDefinition')) await clock.sleep(establishMillis);
  }
  await Promise.all(chosen.map((topic) => race(platform, context, client, topic, pauseMillis)));
  for (const subject of subjects.filter(({ isTemporary }) => isTemporary)) {
    for (let i = 0; i < cleanupAttemptsMax; i++) {
      if ((await client.send(['DELETE', `${collectionOf(subject)}?labelSelector=side`])).status === 200)
        break;
      await clock.sleep(retryMillis);
    }
  }
}

/** Sends rounds of requests that overlap each other, or the reactions of caches and controllers to the first. */
async function race(
  { clock, random }: Platform,
  context: WorkloadContext,
  client: TopicClient,
  { subjects, request }: Topic,
  pauseMillis: number,
): Promise<void> {
  const { choose } = client;
  const requests: Promise<void>[] = [];
  while (!context.stopped()) {
    const spreadMillis = choose(0, 2, 30);
    const focus = subjects.length > 0 && choose(true, false) ? [choose(...subjects)] : subjects;
    const act = async (): Promise<void> => {
      await clock.sleep(spreadMillis * random.float());
      if (request !== undefined && (focus.length === 0 || choose(true, false, false)))
        await client.send(request(choose, client.learned));
      else await client.operate(choose(...focus));
    };
    // The next round does not wait for this one, so that watches receive its changes.
    requests.push(...Array.from({ length: requestsPerRound }, act));
    await clock.sleep(1 + 2 * pauseMillis * random.float());
  }
  await Promise.all(requests);
}

/** Converts objects after a few milliseconds. While the workload runs, it sometimes fails. */
async function convert(
  { body }: HttpRequest,
  { clock, random }: Platform,
  context: WorkloadContext,
): Promise<HttpResponse> {
  const { request, ...envelope } = JSON.parse(decodeUtf8(body)) as {
    request: { uid: string; desiredAPIVersion: string; objects: readonly object[] };
  };
  await clock.sleep(20 * random.float());
  const convertedObjects = request.objects.map((object) => ({
    ...object,
    apiVersion: request.desiredAPIVersion,
  }));
  const result = { status: !context.stopped() && random.integer(15) === 0 ? 'Failure' : 'Success' };
  const review = { ...envelope, response: { uid: request.uid, result, convertedObjects } };
  return {
    status: 200,
    headers: { 'content-type': 'application/json' },
    body: encodeUtf8(JSON.stringify(review)),
  };
}
