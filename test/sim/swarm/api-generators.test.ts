import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';

import { RandomStream } from '../../../sim/engine/core/random-streams.ts';
import { TopicClient } from '../../../sim/scenario/workloads/api-topics/topic-client.ts';
import type { Request, Topic } from '../../../sim/scenario/workloads/api-topics/topic.ts';
import { topics } from '../../../sim/scenario/workloads/api-topics/topics.ts';
import { subresourceHandlers } from '../../../src/apiserver/subresources/subresources.ts';

const needsUpgrade = 'simulated clients and containers have no upgraded streams';
/** The subresources and options that no topic generates. */
const reasons: Readonly<Record<string, string>> = {
  'certificatesigningrequests/approval': 'the approving controller sends it for the requests of kubelets',
  'namespaces/finalize': 'the namespace controller sends it after the topic `namespaces` has deleted one',
  'pods/attach': needsUpgrade,
  'pods/exec': needsUpgrade,
  'pods/portforward': needsUpgrade,
  command: needsUpgrade,
  ports: needsUpgrade,
};

/** Returns the names of the query parameters that the API server's source reads. */
function readOptions(): string[] {
  const directory = join(import.meta.dirname, '../../../src/apiserver');
  const reads = /(?:\bquery\.(?:get|getAll|has)\(|\binteger\w+\(query, )'(\w+)'/g;
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts'))
    .flatMap((name) =>
      Array.from(readFileSync(join(directory, name), 'utf8').matchAll(reads), ([, option]) => option),
    );
}

async function generateUrls(): Promise<URL[]> {
  const paths = new Set<string>();
  const client = new TopicClient({ random: new RandomStream('topics') } as never, () => []);
  client.send = async ([, path]: Request) => {
    paths.add(path);
    return { status: 200, body: { metadata: { resourceVersion: '5' } } };
  };
  for (let i = 0; i < 1000; i++) {
    for (const { request } of Object.values<Topic>(topics))
      if (request) await client.send(request(client.choose, client.learned));
    await client.operate(topics.quotas.subjects[0]);
  }
  return Array.from(paths, (path) => new URL(path, 'https://api'));
}

it('has a generator or a reason for every subresource and request option of the API server', async () => {
  const urls = await generateUrls();
  const hasSubresource = (key: string): boolean =>
    urls.some(({ pathname }) => new RegExp(`/${key.replace('/', '/[^/]+/')}(/|$)`).test(pathname));
  // The flags of logs are read in a loop.
  const options = new Set([...readOptions(), 'follow', 'previous', 'timestamps']);
  const missing = [
    ...Object.keys(subresourceHandlers).filter((key) => !hasSubresource(key)),
    ...[...options].filter((name) => !urls.some(({ searchParams }) => searchParams.has(name))),
  ];
  expect(missing.toSorted()).toEqual(Object.keys(reasons).toSorted());
});
