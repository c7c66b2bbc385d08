import { hasCondition } from '../../../../src/api/custom/definition.ts';
import { type JsonMap, listOf, mapOf } from '../../../../src/api/formats/json.ts';
import { configMaps, secrets, services } from '../../../../src/client/resources.ts';
import { rotatePath } from '../../../../src/cluster/encryption/encryption-status.ts';
import { UniqueAddresses } from '../../../checks/checkers/cluster/unique-addresses.ts';
import { checkerRules } from '../../../checks/checkers/registry.ts';
import { defineRules } from '../../../checks/rules/rule.ts';
import type { Component } from '../component.ts';
import { ObjectGenerator, type GeneratorOptions } from '../objects/generator.ts';
import type { Plan } from '../plan.ts';
import type { Run } from '../run.ts';
import { ApiServers, type ApiStep, apiStepSchema } from '../stand-ins/api-servers.ts';
import { foreignPorts, leaveForeignPorts } from '../stand-ins/foreign-ports.ts';
import { generateDisruption, guardPods } from '../stand-ins/guarded-pods.ts';
import {
  invalidDefinitions,
  invalidWidgets,
  widgetDefinition,
  widgetOf,
} from '../stand-ins/validated-widgets.ts';
import {
  durationSchema,
  instanceSchema,
  keysSchema,
  patternSchema,
  positiveSchema,
} from '../value-schemas.ts';

const rules = defineRules('API servers', {
  'live-parent': 'A new object has a live namespace and definition, and none outlives its definition.',
});

export const namespacePath = '/api/v1/namespaces/app';
const definitionsPath = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const definitionKey = 'apiextensions.k8s.io/customresourcedefinitions/widgets.sim.test';
const storedResources = ['configmaps', 'secrets', 'widgets', 'events'];
const event = { involvedObject: { namespace: 'app' } };
const eventProbe = { line: `POST ${namespacePath}/events`, body: { ...event, metadata: { name: 'probe' } } };
const quotaSchema = patternSchema(/^\d+$/, 'an integer in quotes');
export const apiDefaults = {
  calls: ['store', 'store:txn', 'store:txn', 'store:range'],
  limits: ['apiserver.'],
  twoInstancesShare: 0.6,
  durationsMillis: [1000, 1000, 5000, 5000, 20_000, 20_000, 180_000],
  actions: { request: apiStepSchema },
};

/** Returns an operation that sends a few requests at nearly the same time. */
function burst(plan: Plan, stepOf: () => Omit<ApiStep, 'instance'>): (at: number) => void {
  return (at) => {
    for (let left = plan.magnitude(1, 4); left > 0; left--)
      plan.add(at + plan.magnitude(1, 20), 'request', { ...stepOf(), instance: plan.random.integer(2) });
  };
}

function bodiesOf(plan: Plan, options: GeneratorOptions, base: () => object): () => JsonMap {
  const generator = new ObjectGenerator(plan.random, options);
  return () => mapOf(generator.create({ ...base(), metadata: { name: 'item' } }));
}

/** Adds creations, patches and deletions of a few objects. `invalid` are bodies that the resource must reject. */
export function addWrites(
  plan: Plan,
  path: string,
  bodyOf: () => JsonMap,
  invalid: readonly JsonMap[] = [],
): void {
  const { random } = plan;
  const name = (): string => `item-${plan.magnitude(1, 6)}`;
  const metadata = () => ({
    labels: { tier: random.pick(['a', 'b']) },
    finalizers: random.chance(0.15) ? ['sim.test/hold'] : [],
  });
  const condition = () =>
    random.chance(0.4) && { precondition: random.pick(['uid', 'resourceVersion'] as const) };
  const query = (): string => (random.chance(0.08) ? '?dryRun=All' : '');
  const create = burst(plan, () => ({
    line: `POST ${path}${query()}`,
    body: { ...bodyOf(), metadata: { ...metadata(), name: name() } },
  }));
  const patch = burst(plan, () => ({
    line: `PATCH ${path}/${name()}${query()}`,
    body: { ...bodyOf(), metadata: metadata() },
    ...condition(),
  }));
  const remove = burst(plan, () => ({ line: `DELETE ${path}/${name()}`, ...condition() }));
  for (const at of [60, 100]) create(at);
  const removeAll = burst(plan, () => ({ line: `DELETE ${path}?labelSelector=tier%3Da` }));
  plan.mix(16, [create, create, patch, patch, remove, remove, removeAll]);
  const sendInvalid = burst(plan, () => {
    const body = { ...bodyOf(), metadata: { name: name() } };
    const [post, change] = [`POST ${path}`, `PATCH ${path}/${body.metadata.name}`];
    const fields = random.pick([...invalid, { metadata: { ...body.metadata, labels: { tier: '?' } } }]);
    const step = random.pick([
      { line: post, body, isCut: true, type: random.pick(['json', 'yaml', 'vnd.kubernetes.protobuf']) },
      { line: change, body: { ...body, $patch: 'unknown' }, type: 'strategic-merge-patch+json' },
      { line: random.pick([post, change]), body: { ...body, ...fields } },
    ]);
    return { ...step, isInvalid: true };
  });
  if (random.chance(0.4)) plan.mix(3, [sendInvalid]);
}

/** Checks that a new object has a live namespace and definition, and that no object outlives its definition. */
export async function createServers(run: Run): Promise<ApiServers> {
  const servers = new ApiServers(run);
  const { store, objects } = servers;
  await store.put('/registry/namespaces/app', {
    kind: 'Namespace',
    apiVersion: 'v1',
    metadata: { name: 'app', uid: 'app' },
    spec: { finalizers: ['kubernetes'] },
    status: { phase: 'Active' },
  });
  store.onRevision.add((events) => {
    for (const { kv } of events.filter(
      (one) => one.kv.version === 1 && /\/app\/(?!item-damaged)/.test(one.kv.key),
    ))
      for (const parent of ['namespaces/app', ...(kv.key.includes('widgets') ? [definitionKey] : [])])
        run.check(
          rules['live-parent'],
          !objects.get(parent)?.metadata.deletionTimestamp,
          () => `${kv.key} is newer than the deletion of ${parent}`,
        );
    for (const [key, { kind }] of objects)
      if (kind === 'Widget')
        run.check(rules['live-parent'], objects.has(definitionKey), () => `${key} has no definition`);
  });
  return servers;
}

export const apiStorage: Component<{ readonly resource: string; readonly memoryBytes: number }> = {
  ...apiDefaults,
  name: 'api-storage',
  weight: 3,
  settings: { resource: { enum: storedResources }, memoryBytes: positiveSchema },
  actions: { ...apiDefaults.actions, damage: durationSchema },
  watches: ['configmaps', 'configmaps', 'secrets', 'sim.test', 'namespaces', 'apiextensions.k8s.io'],
  generate(plan) {
    const { random } = plan;
    const resource = random.pick(['configmaps', 'configmaps', 'secrets', 'widgets', ...storedResources]);
    const path = `${resource === 'widgets' ? '/apis/sim.test/v1/namespaces/app' : namespacePath}/${resource}`;
    const sized = () => ({ data: { text: 'abcd'.repeat(plan.magnitude(1, 2500)) } });
    if (resource === 'widgets') addWrites(plan, path, widgetOf, invalidWidgets);
    else if (resource === 'events') addWrites(plan, path, () => event);
    else addWrites(plan, path, bodiesOf(plan, { ref: resource === 'secrets' ? secrets : configMaps }, sized));
    const selectors = ['', '', '&labelSelector=tier%3Da', '&fieldSelector=metadata.name%3Ditem-1'];
    const watch = '?watch=1&allowWatchBookmarks=1&timeoutSeconds=15';
    const watchList = `${watch}&sendInitialEvents=true&resourceVersionMatch=NotOlderThan`;
    const reads = ['/item-1?', '/item-2?', '?', '?limit=1', '?limit=2', watch, watch, watchList];
    const read = burst(plan, () => ({
      line: `GET ${path}${random.pick(reads)}${random.pick(selectors)}&resourceVersion=${random.pick(['', '', '0', '$revision', '$revision'])}`,
      age: random.integer(8) - 1,
      readMillis: random.pick([0, plan.magnitude(10, 8000)]),
    }));
    plan.mix(8, [read, (at) => read(at / 4)]);
    const define = burst(plan, () => ({ line: `POST ${definitionsPath}`, body: widgetDefinition() }));
    const send = (line: string) => burst(plan, () => ({ line }));
    if (resource === 'widgets') {
      define(20);
      const line = `PATCH ${definitionsPath}/widgets.sim.test`;
      burst(plan, () => ({ line, body: random.pick(invalidDefinitions), isInvalid: true }))(plan.time());
      for (const operation of [send(`DELETE ${definitionsPath}/widgets.sim.test`), define])
        plan.mix(2, [operation]);
    }
    if (resource === 'configmaps' && random.chance(0.25))
      plan.add(plan.time(), 'damage', `${plan.magnitude(10, 5000)}ms`);
    if (resource === 'secrets') plan.mix(3, [send(`POST ${rotatePath}`)]);
    for (const name of [resource, 'namespaces', 'apiextensions.k8s.io'].filter(() => random.chance(0.4)))
      plan.add(plan.time() / 2, 'stale', { resource: name.replace('widgets', 'sim.test'), for: '5s' });
    if (random.chance(0.25)) send(`DELETE ${namespacePath}`)(plan.time() / 2);
    return { resource, memoryBytes: plan.magnitude(20_000, 1e7) };
  },
  async setUp(run, { resource, memoryBytes }) {
    const servers = await createServers(run);
    const contract = servers.contract({
      memoryBytes,
      encrypts: resource === 'secrets',
      ...(resource === 'events' && { extraResources: [resource], probe: eventProbe }),
    });
    return {
      ...contract,
      actions: { ...contract.actions, damage: (duration: string) => servers.damage(duration) },
      *unsettled() {
        yield* contract.unsettled!();
        const stored = servers.objects.get(definitionKey);
        if (stored && !hasCondition(stored, 'Established')) yield 'the definition is not established';
        const isHeld = [...servers.objects.values()].some(
          ({ kind, metadata }) => kind === 'Widget' && metadata.deletionTimestamp,
        );
        if (stored?.metadata.deletionTimestamp && !isHeld) yield 'the deleted definition still exists';
      },
    };
  },
};

/** Cluster IPs, node ports, quota and disruption budgets: what a write must claim to take effect. */
export const apiAllocation: Component<{ readonly hard: Readonly<Record<string, string>> }> = {
  ...apiDefaults,
  name: 'api-allocation',
  watches: ['services', 'resourcequotas', 'poddisruptionbudgets'],
  settings: { hard: keysSchema({}, { services: quotaSchema, 'services.nodeports': quotaSchema }) },
  actions: { ...apiDefaults.actions, recount: instanceSchema, repair: instanceSchema },
  generate(plan) {
    const { random } = plan;
    const values = {
      clusterIP: ['10.0.0.3', 'None'],
      nodePort: [30_000, 30_001, 30_002],
      healthCheckNodePort: [30_002],
    };
    const focus = [
      'spec.ports',
      'spec.ports.nodePort',
      'spec.clusterIP',
      'spec.externalTrafficPolicy',
      'spec',
    ];
    const base = () => {
      const type = random.pick(['ClusterIP', 'NodePort', 'NodePort', 'LoadBalancer', 'ExternalName']);
      const ports = random.pick([[80], [81], [80, 81]]).map((port) => ({ name: `p${port}`, port }));
      return { spec: type === 'ExternalName' ? { type, externalName: 'sim.test' } : { type, ports } };
    };
    addWrites(plan, `${namespacePath}/services`, bodiesOf(plan, { ref: services, focus, values }, base));
    plan.mix(4, [(at) => plan.add(at, 'recount', random.integer(2))]);
    plan.mix(3, [() => plan.add(plan.timeOfAnyStep(), 'repair', random.integer(2))]);
    if (random.chance(0.35)) plan.mix(8, [burst(plan, () => generateDisruption(random))]);
    const limited = ['services', 'services.nodeports'].filter(() => random.chance(0.4));
    return { hard: Object.fromEntries(limited.map((name) => [name, `${plan.magnitude(2, 8)}`])) };
  },
  async setUp(run, { hard }) {
    const servers = await createServers(run);
    const { store, objects } = servers;
    const repair = await leaveForeignPorts(run, servers);
    await guardPods(run, servers);
    const specs = () =>
      [...objects.values()].flatMap(({ kind, metadata, spec }) =>
        kind === 'Service' && metadata.namespace === 'app' ? [mapOf(spec)] : [],
      );
    const portsOf = ({ type, ports }: JsonMap) =>
      listOf(type === 'ExternalName' ? [] : ports).flatMap((port) => mapOf(port)['nodePort'] ?? []);
    const usage = (): JsonMap => ({
      services: `${specs().length}`,
      'services.nodeports': `${specs().flatMap(portsOf).length}`,
    });
    const quotaKey = 'resourcequotas/app/quota';
    let before = { actual: usage(), used: usage() };
    const metadata = { name: 'quota', namespace: 'app', uid: '0'.repeat(36) };
    if (Object.keys(hard).length > 0)
      await store.put(`/registry/${quotaKey}`, {
        kind: 'ResourceQuota',
        apiVersion: 'v1',
        metadata,
        spec: { hard },
        status: { hard, used: usage() },
      });
    run.bus.add([new UniqueAddresses(Object.values(foreignPorts))]);
    store.onRevision.add((events, revision) => {
      run.bus.emit({ type: 'revision-applied', member: store.members[0]!.id, revision, events });
      run.bus.emit({ type: 'tick' });
      const now = { actual: usage(), used: mapOf(mapOf(objects.get(quotaKey)?.['status'])['used']) };
      for (const [name, limit] of Object.entries(hard)) {
        const rise = (part: keyof typeof now) =>
          Math.max(0, Number(now[part][name]) - Number(before[part][name]));
        const holds = rise('actual') === rise('used') && Number(now.actual[name]) <= Number(limit);
        run.check(
          checkerRules['quota-enforced'],
          holds,
          () => `${name}, limited to ${limit}: ${JSON.stringify({ before, now })}`,
        );
      }
      before = now;
    });
    const contract = servers.contract({ extraResources: ['pods', 'poddisruptionbudgets'] });
    const recount = (instance: number) => {
      const { resourceVersion } = objects.get(quotaKey)?.metadata ?? {};
      const body = { metadata: { resourceVersion }, status: { used: usage() } };
      return servers.send({ instance, line: `PATCH ${namespacePath}/resourcequotas/quota/status`, body });
    };
    return { ...contract, actions: { ...contract.actions, recount, repair } };
  },
};

export const apiAggregation: Component<null> = {
  ...apiDefaults,
  name: 'api-aggregation',
  weight: 0.3,
  calls: ['store', 'extension', 'extension'],
  watches: ['apiregistration.k8s.io'],
  generate(plan) {
    const path = '/apis/apiregistration.k8s.io/v1/apiservices';
    const spec = { group: 'sim.test', version: 'v1', groupPriorityMinimum: 1, versionPriority: 1 };
    const service = () => ({ namespace: 'app', name: plan.random.pick(['backend', 'backend', 'missing']) });
    const body = () => ({ metadata: { name: 'v1.sim.test' }, spec: { ...spec, service: service() } });
    const writes = [`POST ${path}`, `PATCH ${path}/v1.sim.test`].map((line) =>
      burst(plan, () => ({ line, body: body() })),
    );
    writes[0]!(20);
    plan.mix(8, [
      ...writes,
      ...[`DELETE ${path}/v1.sim.test`, 'GET /apis/sim.test/v1/things'].map((line) =>
        burst(plan, () => ({ line })),
      ),
    ]);
    return null;
  },
  async setUp(run) {
    const servers = await createServers(run);
    await servers.store.put('/registry/services/specs/app/backend', {
      kind: 'Service',
      apiVersion: 'v1',
      metadata: { name: 'backend', namespace: 'app' },
      spec: { type: 'ExternalName', externalName: 'extension' },
    });
    const contract = servers.contract({});
    return {
      ...contract,
      *unsettled() {
        yield* contract.unsettled!();
        const stored = servers.objects.get('apiregistration.k8s.io/apiservices/v1.sim.test');
        if (
          stored &&
          hasCondition(stored, 'Available') !==
            (mapOf(mapOf(stored['spec'])['service'])['name'] === 'backend')
        )
          yield 'the condition Available of the APIService is wrong';
      },
    };
  },
};
