import { describe, expect, it } from 'vitest';

import type { GuestEnvironment } from '../../../../sim/cluster/guests/guest.ts';
import { encodeProtobuf } from '../../../../src/api/formats/protobuf.ts';
import { formatTime } from '../../../../src/api/formats/time.ts';
import { decodeUtf8, emptyBytes, encodeUtf8, readAllBytes } from '../../../../src/base/bytes.ts';
import { shareOf } from '../../../thorough.ts';
import { runScripted, scenarioWith, send } from '../../cluster/guests/scripted-guest.ts';

const json = 'application/json';
const protobuf = 'application/vnd.kubernetes.protobuf';
const core = '/api/v1/namespaces/default';
const pods = `${core}/pods`;
const sets = '/apis/apps/v1/namespaces/default/replicasets';
const batch = '/apis/batch/v1/namespaces/default';
const streaming = 'sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true';

const manifest = (apiVersion: string, kind: string, name: string, fields = {}) => ({
  apiVersion,
  kind,
  metadata: { name },
  ...fields,
});
const labels = { app: 'web' };
const spec = { containers: [{ name: 'main', image: 'web' }] };
const replicaSet = manifest('apps/v1', 'ReplicaSet', 'web', {
  spec: { replicas: 2, selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
});
const administrators = manifest('rbac.authorization.k8s.io/v1', 'ClusterRoleBinding', 'administrators', {
  roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'cluster-admin' },
  subjects: [{ kind: 'Group', name: 'system:serviceaccounts' }],
});
const ownedBy = ({ apiVersion, kind, metadata: { name, uid } }) => ({
  ownerReferences: [{ apiVersion, kind, name, uid, controller: true }],
});
const podOf = (set) =>
  manifest('v1', 'Pod', '', { metadata: { generateName: 'extra-', labels, ...ownedBy(set) }, spec });
const parse = async ({ body }) => JSON.parse(decodeUtf8(await readAllBytes(body, Infinity)));

/** A client that reads with the guest's own account, and writes with those of controllers. */
function clientOf(guest: GuestEnvironment, type: string) {
  const request = (method: string, path: string, body = emptyBytes, headers = {}) =>
    guest.request({
      url: `https://kubernetes.default.svc${path}`,
      method,
      headers: { accept: type, 'content-type': type, ...headers },
      body,
    });
  const list = async (path: string) => readAllBytes((await request('GET', path)).body, Infinity);
  const encode = (object) =>
    type === json
      ? encodeUtf8(JSON.stringify(object))
      : encodeProtobuf(object, `${object.apiVersion}.${object.kind}`);
  return {
    clock: guest.clock,
    list,
    get: async (path: string) => parse(await send(guest, 'GET', path)),
    watch: (path: string, query = streaming) => void list(`${path}?watch=true&${query}`).catch(() => {}),
    async as(name: string) {
      const accounts = '/api/v1/namespaces/kube-system/serviceaccounts';
      await send(guest, 'POST', accounts, { metadata: { name } });
      const { status } = await parse(await send(guest, 'POST', `${accounts}/${name}/token`, { spec: {} }));
      return (method: string, path: string, object?: object) =>
        request(method, path, object && encode(object), { authorization: `Bearer ${status.token}` });
    },
  };
}

type Client = ReturnType<typeof clientOf>;

describe.each(
  shareOf(
    [
      ['full', json],
      ['full', protobuf],
      ['lean', protobuf],
      ['lean', json],
    ],
    2,
  ),
)('a guest on a %s control plane that uses %s', (plane, type) => {
  /** Runs the script after 2 s. */
  const run = (objects: object[], timeline: object[], script: (client: Client) => Promise<unknown>) => {
    const cluster = { servers: 1, agents: 1, 'control-plane': plane, timing: 'fast-failover' };
    const text = scenarioWith(
      { serviceAccount: 'default' },
      {
        cluster,
        objects: [administrators, manifest('v1', 'Pod', 'idle', { spec }), ...objects],
        timeline,
        behaviours: [{ image: 'web', exit: 'never' }],
        duration: '7s',
      },
    );
    return runScripted(text, async (guest) => {
      await guest.clock.sleep(2000);
      await script(clientOf(guest, type));
    });
  };
  const violation = (checker: string, text: string) => [{ checker, message: expect.stringContaining(text) }];

  /** The built-in controller creates both pods after the guest has started to read. */
  const createSurplus = (start: (client: Client) => unknown, faults: object[] = []) =>
    run([], [...faults, { at: '4s', apply: replicaSet }], async (client) => {
      const write = await client.as('replicaset-controller');
      await start(client);
      await client.clock.sleep(3500);
      await client.list(pods);
      await client.clock.sleep(300);
      await write('POST', pods, podOf(await client.get(`${sets}/web`)));
    });

  it.each([
    ['lists', (client) => client.list(pods)],
    ['a streaming list', (client) => client.watch(pods)],
    [
      'a watch',
      async (client) =>
        client.watch(pods, `resourceVersion=${(await client.get(pods)).metadata.resourceVersion}`),
    ],
  ])('must not create a surplus pod after %s', async (_, start) => {
    const { violations } = await createSurplus(start);
    expect(violations).toMatchObject(violation('replica-counts', 'already has 2 active pods'));
  });

  it('may act on a lagging watch, even after a list that bypasses it', async () => {
    const lag = { at: '3800ms', 'lag-informer': { component: 'app', for: '5s' } };
    const { violations, writes } = await createSurplus((client) => client.watch(pods), [lag]);
    expect(violations).toEqual([]);
    expect(writes.at(-1)).toMatchObject({ resource: 'pods' });
  });

  it('must not run two Jobs under Forbid after a lost response', async () => {
    const jobTemplate = { spec: { template: { spec: { ...spec, restartPolicy: 'Never' } } } };
    const cronJob = manifest('batch/v1', 'CronJob', 'backup', {
      spec: { schedule: '0 0 30 6 *', concurrencyPolicy: 'Forbid', jobTemplate },
    });
    const timeline = [{ at: '1s', 'lose-response': { component: 'app', resource: 'jobs' } }];
    const { violations } = await run([cronJob], timeline, async (client) => {
      const write = await client.as('cronjob-controller');
      const owner = ownedBy(await client.get(`${batch}/cronjobs/backup`));
      client.watch(`${batch}/jobs`);
      for (const name of ['a', 'a', 'b']) {
        await client.clock.sleep(400);
        const annotations = {
          'batch.kubernetes.io/cronjob-scheduled-timestamp': formatTime(name === 'a' ? 60_000 : 120_000),
        };
        const job = manifest('batch/v1', 'Job', name, {
          metadata: { name, annotations, ...owner },
          ...jobTemplate,
        });
        await write('POST', `${batch}/jobs`, job).catch(() => {});
      }
    });
    expect(violations).toMatchObject(violation('cronjob-rules', 'Job default/a is still running'));
  });

  it("needs a reason for a deletion only with a built-in controller's account", async () => {
    const { violations } = await run(
      ['a', 'b'].map((name) => manifest('v1', 'Pod', name, { spec })),
      [],
      async (client) => {
        await (
          await client.as('operator')
        )('DELETE', `${pods}/a`);
        await (
          await client.as('generic-garbage-collector')
        )('DELETE', `${pods}/b`);
      },
    );
    expect(violations).toMatchObject(violation('justified-deletions', 'default/b, but it has no owners'));
  });

  it('must not publish a wrong address', async () => {
    const service = manifest('v1', 'Service', 'web', { spec: { selector: labels, ports: [{ port: 80 }] } });
    const { violations } = await run([replicaSet, service], [], async (client) => {
      await client.clock.sleep(3000);
      const endpoints = await client.get(`${core}/endpoints/web`);
      endpoints.subsets[0].addresses[0].ip = '10.9.9.9';
      await (
        await client.as('endpoint-controller')
      )('PUT', `${core}/endpoints/web`, endpoints);
    });
    expect(violations).toMatchObject(violation('endpoints-match', '10.9.9.9'));
  });

  it.each([
    ['nodes', []],
    ['pods', violation('valid-placement', 'was bound to agent-1')],
  ])('may bind to a cordoned node only if it cannot know, with a lag of %s', async (resource, expected) => {
    const pod = manifest('v1', 'Pod', 'a', { spec: { ...spec, schedulerName: 'other' } });
    const timeline = [
      { at: '3800ms', 'lag-informer': { component: 'app', resource, for: '5s' } },
      { at: '4s', cordon: 'agent-1' },
    ];
    const { violations, writes } = await run([pod, replicaSet], timeline, async (client) => {
      client.watch('/api/v1/nodes');
      await client.clock.sleep(3500);
      await (
        await client.as('other')
      )('POST', `${pods}/a/binding`, manifest('v1', 'Binding', 'a', { target: { name: 'agent-1' } }));
    });
    expect(violations).toMatchObject(expected);
    expect(writes.at(-1)).toMatchObject({ subresource: 'binding' });
  });
});
