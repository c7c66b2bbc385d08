import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, it } from 'vitest';

import { tunnelStatusPath } from '../../src/apiserver/kubelets/kubelet-client.ts';
import { tunnelPath } from '../../src/apiserver/kubelets/tunnels.ts';
import { encodeUtf8 } from '../../src/base/bytes.ts';
import { consolePath } from '../../src/host/console-files.ts';
import { joinPath, joinService, membersPath } from '../../src/cluster/join/join-service.ts';
import { EtcdError } from '../../src/etcd/errors.ts';
import { NetworkError } from '../../src/platform/errors.ts';
import { gzipIfLarge } from '../../src/platform/os/http/gzip.ts';
import { isThorough, shareOf } from '../thorough.ts';
import { admin, configMap, configMaps, Harness, pod, pods, readText } from './harness.ts';
import { settle, testPlatform } from './test-platform.ts';

/**
 * Every route × method × Accept × Content-Type × query. The routes are read from the server's own discovery,
 * so a new route is covered without a change here. The test platform contains nothing, so any exception fails
 * the test.
 */

const methods = ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS', 'TRACE'];
const protobuf = 'application/vnd.kubernetes.protobuf';
const mediaTypes = ['application/json', 'application/yaml', protobuf, 'application/cbor'];
const forms = [
  '',
  ';stream=watch',
  ';as=Table;g=meta.k8s.io;v=v1',
  ';as=Table;g=meta.k8s.io;v=v1beta1',
  ';as=PartialObjectMetadata;g=meta.k8s.io;v=v1',
  ';as=PartialObjectMetadataList;g=meta.k8s.io;v=v1',
  ';as=APIGroupDiscoveryList;g=apidiscovery.k8s.io;v=v2',
];
const accepts = [
  ...mediaTypes.flatMap((type) => forms.map((form) => type + form)),
  'application/com.github.proto-openapi.spec.v2@v1.0+protobuf',
  'application/com.github.proto-openapi.spec.v3@v1.0+protobuf',
  'application/json;as=Nothing;g=;v=',
  `text/html;q=0.9, ${protobuf};q=0.8`,
  'application/*',
  '*/*',
  'text/plain',
  ';;,=/',
  '',
];
const contentTypes = [
  ...mediaTypes,
  'application/json; charset=utf-16',
  'application/merge-patch+json',
  'application/json-patch+json',
  'application/strategic-merge-patch+json',
  'application/apply-patch+yaml',
  'application/x-www-form-urlencoded',
  'constructor',
  '',
];
const parameters = {
  watch: ['true', '1', 'x'],
  allowWatchBookmarks: ['true'],
  sendInitialEvents: ['true', 'false'],
  resourceVersion: ['0', '1', '99999999'],
  resourceVersionMatch: ['Exact', 'NotOlderThan'],
  limit: ['1', '-1'],
  continue: ['e30'],
  labelSelector: ['a=b', 'a in (b'],
  fieldSelector: ['metadata.name=x', 'spec.nodeName=x', 'a.b=c'],
  timeoutSeconds: ['1', '-1'],
  timeout: ['1s'],
  includeObject: ['None', 'Metadata', 'Object'],
  pretty: ['true'],
  dryRun: ['All'],
  fieldManager: ['m'],
  fieldValidation: ['Strict'],
  force: ['true'],
  gracePeriodSeconds: ['0', '-1'],
  propagationPolicy: ['Orphan', 'Foreground'],
  container: ['c'],
  command: ['ls'],
  stdout: ['true'],
  tailLines: ['1', '-1'],
  sinceTime: ['2026-01-01T00:00:00Z'],
  ports: ['80'],
  verbose: ['true'],
  exclude: ['etcd'],
  hash: ['0'],
};
const oddValue = fc.constantFrom('', 'x', '%', '%00', '%ff', '99999999999999999999', '__proto__');
const query = fc
  .array(
    fc.oneof(
      ...Object.entries(parameters).map(([name, values]) =>
        fc
          .oneof({ weight: 3, arbitrary: fc.constantFrom(...values).map(encodeURIComponent) }, oddValue)
          .map((value) => `${name}=${value}`),
      ),
    ),
    { maxLength: 4 },
  )
  .map((pairs) => pairs.join('&'));
const bodies = [
  '',
  '{}',
  '[]',
  'null',
  '"',
  'k8s\0',
  '{"metadata":{"name":"x"}}',
  '{"spec":null,"status":null}',
];
const identities = [admin, admin, admin, { user: 'system:serviceaccount:default:default', groups: [] }, null];
const webSocket = {
  connection: 'Upgrade',
  upgrade: 'websocket',
  'sec-websocket-version': '13',
  'sec-websocket-key': 'dGhlIHNhbXBsZSBub25jZQ==',
};
const moreHeaders = [{}, {}, {}, { 'accept-encoding': 'gzip' }, { 'if-none-match': '"x"' }, webSocket];

const definition = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: 'widgets.example.com' },
  spec: {
    group: 'example.com',
    scope: 'Namespaced',
    names: { plural: 'widgets', kind: 'Widget' },
    versions: [
      {
        name: 'v1',
        served: true,
        storage: true,
        schema: { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } },
        subresources: {
          status: {},
          scale: { specReplicasPath: '.spec.count', statusReplicasPath: '.status.count' },
        },
      },
    ],
  },
};
const metadata = { name: 'x' };
const selector = { a: 'b' };
const template = { metadata: { labels: selector }, spec: pod('x').spec };
const stored = [
  [
    '/api/v1/nodes',
    {
      metadata,
      status: {
        addresses: [{ type: 'InternalIP', address: '192.0.2.1' }],
        daemonEndpoints: { kubeletEndpoint: { Port: 10250 } },
      },
    },
  ],
  [pods, pod('x', { spec: { nodeName: 'x' } })],
  [configMaps, configMap('x')],
  ['/api/v1/namespaces/default/serviceaccounts', { metadata }],
  ['/api/v1/namespaces/default/services', { metadata, spec: { selector, ports: [{ port: 80 }] } }],
  [
    '/apis/apps/v1/namespaces/default/deployments',
    { metadata, spec: { selector: { matchLabels: selector }, template } },
  ],
  [
    '/apis/example.com/v1/namespaces/default/widgets',
    { apiVersion: 'example.com/v1', kind: 'Widget', metadata, spec: { count: 1 } },
  ],
];

const oddPaths = [
  '/nothing',
  '/%',
  '//',
  '*',
  '/api/v2',
  '/apis/constructor',
  '/apis/__proto__/v1',
  '/openapi/v3/x',
];

const servers = [];
afterAll(() => Promise.all(servers.map(({ server }) => server.stop())));

async function start() {
  const unreachable = async () => {
    throw new NetworkError('ECONNREFUSED', 'connection refused');
  };
  const unavailable = async () => {
    throw new EtcdError('unavailable', 'etcdserver: no leader');
  };
  const administration = new Proxy({}, { get: () => unavailable });
  const api = await Harness.start({
    platform: testPlatform(1, unreachable),
    more: {
      files: new Map([[consolePath, { status: 200, headers: {}, body: encodeUtf8('<!doctype html>') }]]),
      compress: gzipIfLarge,
      extraHandler: joinService({
        platform: testPlatform(1, unreachable),
        settings: {},
        administration,
        adapters: { readClusterKeys: () => ({}) },
      }),
    },
  });
  servers.push(api);
  await api.must('POST', '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', definition);
  await api.platform.clock.advance(1000);
  for (const [path, object] of stored) await api.must('POST', path, object);
  return api;
}

/** Routes that are not resources, and the routes of resources. */
async function discoverRoutes(api) {
  const { paths } = await api.must('GET', '/');
  const specifications = Object.keys(JSON.parse((await api.get('/openapi/v3')).text).paths);
  const others = new Set([
    '/',
    ...paths,
    ...specifications
      .filter((path) => /^api\/v1$|example|^version$|apps/.test(path))
      .map((path) => `/openapi/v3/${path}`),
    '/openapi/v2',
    '/openapi/v3',
    '/debug/store',
    '/debug/store/members',
    tunnelStatusPath,
    tunnelPath,
    joinPath,
    membersPath,
    `${membersPath}/%`,
    consolePath,
    `${consolePath}nothing`,
    ...oddPaths,
  ]);
  const resources = [];
  for (const root of paths.filter((path) => /^\/(api|apis\/[^/]+)\/v\d\w*$/.test(path))) {
    for (const { name, namespaced } of (await api.must('GET', root)).resources) {
      const [resource, subresource] = name.split('/');
      const collection = `${namespaced ? 'namespaces/default/' : ''}${resource}`;
      if (subresource !== undefined) resources.push(`${root}/${collection}/x/${subresource}`);
      else resources.push(`${root}/${collection}`, `${root}/${collection}/x`, `${root}/watch/${collection}`);
    }
  }
  const withObjects = resources.filter((path) => stored.some(([collection]) => path.startsWith(collection)));
  return { others: [...others], resources, withObjects };
}

/** Resolves with what `promise` resolves with, while the server's timers run. */
async function whileTimePasses(api, promise) {
  const waiting = Symbol();
  for (let millis = 0; ; millis = 61_000) {
    const result = await Promise.race([promise, new Promise((resolve) => setImmediate(resolve, waiting))]);
    if (result !== waiting) return result;
    await api.platform.clock.advance(millis);
  }
}

/**
 * kube-apiserver also responds with 500 to an unreachable kubelet, a node without an address, a malformed
 * resourceVersion, an unknown component and a binding without a target.
 */
const expected500 =
  /connection refused|has no kubelet address|strconv\.ParseUint|Component not found|target\.name: Required value/;

/** Returns a description of what is wrong with the response, if anything. */
async function problemOf(api, method, path, headers, body = '', identity = admin) {
  const request = `${method} ${path} ${JSON.stringify({ ...headers, body })}`;
  try {
    const options = { headers, identity, raw: encodeUtf8(body) };
    const response = await whileTimePasses(api, api.respond(method, path, undefined, options));
    if (response.status === 500 && method !== 'HEAD') {
      const text = await readText(response.body);
      return expected500.test(text) ? undefined : `${request} => 500 ${text}`;
    }
    if (response.body instanceof Uint8Array) return undefined;
    // The first chunk of a watch has the stored objects in the negotiated form.
    const chunks = response.body[Symbol.asyncIterator]();
    const first = chunks.next();
    await Promise.race([first, new Promise((resolve) => setImmediate(resolve))]);
    await chunks.return?.();
    await first;
    return undefined;
  } catch (error) {
    return `${request} => ${error.stack.split('\n', 3).join(' ')}`;
  }
}

function onePerCause(problems) {
  const found = problems.filter((problem) => problem !== undefined);
  return [...new Map(found.map((problem) => [problem.split(' => ')[1], problem])).values()];
}

let api;
let routes;
beforeAll(async () => {
  api = await start();
  routes = await discoverRoutes(api);
});

it('finds the routes of every kind', () => {
  expect(routes.others).toEqual(
    expect.arrayContaining(['/api/v1', '/apis', '/version', '/metrics', '/readyz/etcd']),
  );
  expect(routes.resources).toContain('/api/v1/namespaces/default/pods/x/exec');
  expect(routes.resources).toContain('/apis/example.com/v1/namespaces/default/widgets/x/scale');
});

it('serves a GET of every route with every Accept', async () => {
  const problems = [];
  const watches = stored.map(
    ([path]) =>
      `${path}?watch=true&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true`,
  );
  for (const path of [...routes.others, ...routes.withObjects, ...shareOf(routes.resources, 7), ...watches])
    for (const accept of accepts) problems.push(await problemOf(api, 'GET', path, { accept }));
  expect(onePerCause(problems)).toEqual([]);
});

it('serves every route with every method', async () => {
  const problems = [];
  for (const path of [...routes.others, ...routes.resources]) {
    for (const method of methods) {
      const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
      const body = method === 'DELETE' ? '{"dryRun":["All"]}' : '{}';
      for (const accept of ['application/json', protobuf])
        problems.push(
          await problemOf(api, method, `${path}?dryRun=All`, { accept, 'content-type': type }, body),
        );
    }
  }
  expect(onePerCause(problems)).toEqual([]);
});

it('serves any combination of route, method, Accept, Content-Type and query', async () => {
  const route = fc.oneof(
    ...[routes.others, routes.resources, routes.withObjects].map((paths) => fc.constantFrom(...paths)),
  );
  const request = fc.record({
    method: fc.oneof(fc.constant('GET'), fc.constantFrom(...methods)),
    path: route,
    search: query,
    accept: fc.oneof(fc.constantFrom(...mediaTypes), fc.constantFrom(...accepts)),
    type: fc.constantFrom(...contentTypes),
    more: fc.constantFrom(...moreHeaders),
    body: fc.constantFrom(...bodies),
    identity: fc.constantFrom(...identities),
  });
  const own = await start();
  await fc.assert(
    fc.property(request, async ({ method, path, search, accept, type, more, body, identity }) => {
      // The definition stays, because the routes of its objects depend on it.
      fc.pre(method !== 'DELETE' || !path.includes('customresourcedefinitions'));
      const headers = { accept, 'content-type': type, ...more };
      expect(await problemOf(own, method, `${path}?${search}`, headers, body, identity)).toBeUndefined();
      if (method === 'DELETE')
        for (const [collection, object] of stored) await own.call('POST', collection, object);
    }),
    { numRuns: isThorough ? 30_000 : 5000, endOnFailure: true },
  );
  await settle();
});
