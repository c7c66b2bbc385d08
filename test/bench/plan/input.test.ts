import { execFile, execFileSync } from 'node:child_process';
import { createServer } from 'node:http';
import { gzipSync } from 'node:zlib';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { stringify } from 'yaml';

import { readCluster } from '../../../bench/plan/read-cluster.ts';
import { withoutLogs } from '../../../sim/manifests/dumps/container-logs.ts';
import { ClusterExport } from '../../../sim/manifests/cluster-export.ts';
import { failure } from '../../../src/api/meta/status.ts';
import { createListRetrier } from '../../../src/client/list-retries.ts';
import { NetworkError } from '../../../src/platform/errors.ts';
import { bench, workspace } from '../bench-command.ts';
import { budget, fileOf, nodes, plan, pods, workload } from './clusters.ts';

const read = (dump) => readCluster({ dump: workspace({ dump }).path('dump') });
const namesOf = (objects) => objects.map(({ metadata }) => metadata.name);

describe('the output of kubectl cluster-info dump', () => {
  const logOf = (pod, text) =>
    `==== START logs for container main of pod ${pod} ====\n${text}==== END logs for container main of pod ${pod} ====\n`;
  const logs =
    logOf('a/b', `[INFO] "{\n---\n${JSON.stringify(nodes('z9')[0])}\n${logOf('a/c', '')}${'x'.repeat(700)}`) +
    logOf('a/d', '');

  it.each([
    ['JSON', (list) => `${JSON.stringify(list)}\n`],
    ['YAML', (list) => `---\n${stringify(list)}`],
  ])('is read as %s, without its logs', async (_, print) => {
    const list = (kind, items = []) => print({ kind: `${kind}List`, items });
    const text = [
      list('Node', nodes('a1')),
      list('Event'),
      list('ReplicationController'),
      logs,
      list('Pod', pods('web', 1, ['a1'])),
      'Cluster info dumped to standard output\n',
    ];
    const dump = await read(text.join('').replaceAll('\n', '\r\n'));
    expect(namesOf([...dump.nodes, ...dump.pods])).toEqual(['a1', 'web-0']);
    expect(dump.notices).toEqual([expect.stringContaining('--all-namespaces')]);
  });

  it('keeps its line numbers wherever a chunk ends', () => {
    const text = `{}\n${logs}[]`;
    for (let at = 0; at < text.length; at++)
      expect([...withoutLogs([text.slice(0, at), text.slice(at)], '')].join('')).toBe(
        `{}${'\n'.repeat(10)}[]`,
      );
  });

  it('is rejected if it ends within a log', async () => {
    await expect(read(`{}\n${logs.slice(0, 100)}`)).rejects.toThrow('truncated within the logs');
  });
});

describe('a pipe', () => {
  const items = [...nodes('a1'), ...pods('web', 1, Array(300).fill('a1'))];
  const readPiped = (content) => {
    const { path } = workspace({ content });
    execFileSync('mkfifo', [path('pipe')]);
    execFile('cp', [path('content'), path('pipe')]);
    return readCluster({ dump: path('pipe') });
  };

  it.each([
    ['JSON', JSON.stringify({ items })],
    ['compressed YAML', gzipSync(stringify({ items }, { aliasDuplicateObjects: false }))],
  ])('may carry %s', async (_, content) => expect((await readPiped(content)).pods).toHaveLength(300));

  it('must not be empty', () => expect(readPiped('')).rejects.toThrow('nothing was piped'));
});

it.each(['minAvailable', 'maxUnavailable'])('reads a quoted number in %s as a number', async (field) => {
  const readBudget = async (amount) => {
    const dump = await readCluster({ dump: fileOf(nodes('a1'), budget('web', { [field]: amount })) });
    return dump.list('PodDisruptionBudget')[0].spec[field];
  };
  expect([await readBudget('2'), await readBudget('2%')]).toEqual([2, '2%']);
  await expect(readBudget('two')).rejects.toThrow(`spec.${field} must be an integer or a percentage`);
});

it('reads policy files with upper-case extensions', async () => {
  const { path } = workspace({
    'A.YAML': 'apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n',
    'SLURM.CONF': 'PriorityType=priority/multifactor\n',
  });
  expect((await plan(nodes('a1'), { scheduler: path('A.YAML') })).most.nodes).toBe(1);
  await expect(plan(nodes('a1'), { scheduler: path('SLURM.CONF') })).rejects.toThrow('decides when jobs run');
});

it.each([
  [[], 50, 'they are created as pending pods'],
  [pods('other', 1, ['a1']), 25, 'no room is kept'],
])('reports a workload without pods (%#)', async (others, cpu, effect) => {
  const { most, warned } = await plan([nodes('a1'), workload('Deployment', 'web', 1, 2), others]);
  expect(most.cpu).toBe(cpu);
  expect(warned).toContain(`no pods of Deployment default/web, so ${effect}`);
});

it('plans a saved row again, with its placement, prices and protections', async () => {
  const metadata = { annotations: { 'karpenter.sh/do-not-disrupt': 'true' } };
  const dump = fileOf(
    nodes('a1', 'b1'),
    pods('agent', 0.5, ['a1', 'b1'], { kind: 'DaemonSet' }),
    pods('web', 1, ['a1', 'a1', 'b1'], { metadata }),
    pods('huge', 9, [undefined], { kind: 'Pod' }),
  );
  const files = workspace();
  const rowsOf = async (from, to) =>
    JSON.parse(await bench('plan', from, '--shape=2c8g,price=1', '--json', `--save=${files.path(to)}`)).rows;
  const [, saved] = await rowsOf(dump, 'first');
  const [present, next] = await rowsOf(files.path('first'), 'second');
  expect(present.nodes).toEqual(saved.nodes);
  expect(present.metrics).toMatchObject({ cost: { max: 3 }, cpu: { max: 75 }, unfit: { max: 1 } });
  expect(next.metrics.moved.max).toBe(3);
  expect(next.interruptions).toMatchObject([{ kind: 'protected' }]);

  const { items } = JSON.parse(files.read('second'));
  const simulated = items.filter(
    (item) => item.kind !== 'Node' && !new ClusterExport(items).whySkipped(item),
  );
  expect(namesOf(simulated)).toEqual(['web', 'huge-0']);
});

describe('listing a cluster', () => {
  it('asks for gzip, and repeats only the page that failed', async () => {
    const pages = [];
    const server = createServer(({ url, headers, socket }, response) => {
      if (!url.includes('/nodes')) return response.end('{"metadata": {}, "items": []}');
      const page = url.includes('continue=') ? 2 : 1;
      pages.push(`${page} ${headers['accept-encoding']}`);
      if (pages.length === 2) return response.writeHead(503, { 'retry-after': '0' }).end();
      const body = gzipSync(
        JSON.stringify({ metadata: { continue: page === 1 ? 'more' : '' }, items: nodes(`a${page}`) }),
      );
      response.writeHead(200, { 'content-encoding': 'gzip' });
      return pages.length === 3
        ? response.write(body.subarray(0, 40), () => socket.destroy())
        : response.end(body);
    });
    await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
    onTestFinished(() => server.close().closeAllConnections());
    const dump = await read(
      JSON.stringify({
        kind: 'Config',
        'current-context': 'test',
        contexts: [{ name: 'test', context: { cluster: 'test' } }],
        clusters: [{ name: 'test', cluster: { server: `http://127.0.0.1:${server.address().port}` } }],
      }),
    );
    expect(namesOf(dump.nodes)).toEqual(['a1', 'a2']);
    expect(pages).toEqual(['1 gzip', '2 gzip', '2 gzip', '2 gzip']);
  });

  it.each([
    [failure(503, 'ServiceUnavailable', 'later', { retryAfterSeconds: 3600 }), false, Array(10).fill(30_000)],
    [failure(403, 'Forbidden', 'denied'), true, []],
    [new NetworkError('ECONNRESET', 'reset'), false, Array(10).fill(1000)],
    [new NetworkError('ECONNREFUSED', 'wrong address'), false, []],
    [new NetworkError('ECONNREFUSED', 'restarting'), true, Array(10).fill(1000)],
  ])('bounds the retries after %s', async (cause, hasResponded, delays) => {
    const sleep = vi.fn();
    const retry = createListRetrier({ clock: { sleep }, logger: { warn() {} } });
    if (hasResponded) await retry(() => Promise.resolve());
    await expect(retry(() => Promise.reject(cause))).rejects.toBe(cause);
    expect(sleep.mock.calls.flat()).toEqual(delays);
  });
});
