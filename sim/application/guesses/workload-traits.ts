/** Guesses the properties of whole workloads. */

import { scaleIntOrPercent } from '../../../src/api/formats/int-or-percent.ts';
import { listOf, mapOf, textOf, type JsonMap } from '../../../src/api/formats/json.ts';
import { matchesLabelSelector } from '../../../src/api/meta/selector.ts';
import type { PodDisruptionBudget } from '../../../src/api/types/policy.ts';
import { matchesImage, workloadKeys } from '../../cluster/containers/behaviour.ts';
import { selects } from '../../cluster/containers/pod-ports.ts';
import { fieldAt } from '../../manifests/fields.ts';
import { namespaceOf, type Manifest } from '../../manifests/manifest.ts';
import { roleAllows } from '../../manifests/placeholders.ts';
import { specOf, type Workload } from '../../manifests/workloads.ts';
import { servicesIn, type ContainerFacts } from '../container-facts.ts';
import { hasExclusiveClaim, mountsClaim } from '../exposure.ts';
import { portNumber, type Trait } from './trait.ts';

type Guess = Omit<Trait, 'workload'> | undefined;

const electionOff =
  /(?<![a-z])(?:(?<!(?:disable|no).)leader.?elect(?:ion)?(?:.enabled?)?\W+false|(?:(?:disable|no).leader.?elect(?:ion)?|leader.?election.disabled?)(?:\W+true|$))/i;
/** Programs whose replicas do not share their state unless they are configured to. */
const statefulImages = [
  'postgres postgresql mysql mariadb mongo mongodb clickhouse clickhouse-server elasticsearch opensearch',
  'redis valkey memcached etcd zookeeper minio rabbitmq nats kafka dex vault',
  'prometheus alertmanager pushgateway kube-state-metrics grafana influxdb loki tempo jaegertracing/all-in-one',
].flatMap((line) => line.split(' '));
/** The default ports of MySQL, PostgreSQL, AMQP, Redis, Memcached and MongoDB identify them under any image name. */
const dataStorePorts = new Set([3306, 5432, 5672, 6379, 11211, 27017]);
/** Selects an embedded database, or the pod's own disk for uploads. */
const localState =
  /^\w*(?:(?:DB|DATABASE)\w*=(?:jdbc:)?(?:h2|sqlite3?)\b|SQLITE_\w+=.|STORAGE(?:_SERVICE|_TYPE|_PROVIDER|_DRIVER|_BACKEND)?=(?:local|filesystem)$)/i;
/** The periodic tasks of Celery, Laravel, Clockwork, RQ and cron. */
const taskScheduler =
  /\b(?:(?:celery)?beat|schedule:(?:run|work)|clockwork|rqscheduler|crond?|supercronic)\b/;
/** Captures the host under which a member is known to its peers. */
const advertisedHost = /^\w*(?:_HOST_NAME|ADVERTISE\w*)=(?:\w+:\/\/)?([a-z][\w-]*)/;
/** Programs of which any one replica can serve. */
const leaderlessImages = [
  'alertmanager',
  'memcached',
  'prometheus',
  'thanos',
  'grafana',
  'nginx',
  'postgres',
  'postgresql',
  'keycloak',
];
const metricsName = /(?:^|-)(?:metrics?|prom|exporter|telemetry|monitoring)(?:-|$)/;

export function workloadTraits(
  workload: Workload,
  containers: readonly ContainerFacts[],
  manifests: readonly Manifest[],
): readonly Trait[] {
  const own = containers.filter((one) => one.workload === workload);
  const { stated = {} } = own.find(({ container }) => container === workload.spec.containers[0]) ?? {};
  const guesses = {
    quorum: guessQuorum(workload, own, manifests),
    singleton: guessSingleton(workload, own, manifests),
    metrics: guessMetrics(workload, containers, manifests),
  };
  return workloadKeys.flatMap((key): Trait | [] => {
    const guess = guesses[key];
    // A statement replaces a guess, but not what the manifests enforce.
    if (key in stated && guess?.basis !== 'manifest')
      return {
        workload,
        statement: { [key]: stated[key] },
        basis: 'stated',
        evidence: 'its behaviour says so',
      };
    return guess === undefined ? [] : { workload, ...guess };
  });
}

function runs({ spec }: Workload, program: string): boolean {
  return matchesImage(program, spec.containers[0]?.image ?? '');
}

/** A StatefulSet needs a majority if its pods list each other as peers, or if its budget protects a majority. */
function guessQuorum(
  workload: Workload,
  containers: readonly ContainerFacts[],
  manifests: readonly Manifest[],
): Guess {
  const { kind, replicas, labels, namespace } = workload;
  if (kind !== 'StatefulSet' || replicas < 3 || leaderlessImages.some((one) => runs(workload, one)))
    return undefined;
  const settings = containers.flatMap((one) => one.settings);
  if (runs(workload, 'nats') && !settings.some(({ text }) => /\b(?:jetstream|js)\b/.test(text)))
    return undefined;
  if (
    (runs(workload, 'redis') || runs(workload, 'valkey')) &&
    !settings.some(({ text }) => /sentinel|cluster.enabled/i.test(text))
  )
    return undefined;
  const majority = Math.floor(replicas / 2) + 1;
  const count = (value: number | string): number => scaleIntOrPercent(value, replicas, Math.ceil);
  const isProtected = manifests.some((manifest) => {
    if (manifest.object.kind !== 'PodDisruptionBudget' || namespaceOf(manifest) !== namespace) return false;
    const {
      selector,
      minAvailable,
      maxUnavailable = replicas,
    } = specOf(manifest) as PodDisruptionBudget['spec'];
    if (selector === undefined || !matchesLabelSelector(selector, labels)) return false;
    // `maxUnavailable: 1` is also usual without a quorum, so it counts only for the sizes that voters have.
    return minAvailable === undefined
      ? replicas % 2 === 1 && replicas - count(maxUnavailable) >= majority
      : count(minAvailable) === majority;
  });
  const listsPeers = containers.some(({ calls }) => calls.some(({ peers }) => peers === majority));
  if (!listsPeers && !isProtected) return undefined;
  const evidence = listsPeers
    ? 'its pods list each other as peers'
    : 'its PodDisruptionBudget protects a majority';
  return { statement: { quorum: majority }, basis: 'inferred', evidence };
}

function guessSingleton(
  workload: Workload,
  containers: readonly ContainerFacts[],
  manifests: readonly Manifest[],
): Guess {
  if (workload.replicas !== 1 || !['Deployment', 'StatefulSet'].includes(workload.kind)) return undefined;
  const because = (basis: Trait['basis'], evidence: string): NonNullable<Guess> => ({
    statement: { singleton: true },
    basis,
    evidence,
  });
  const { strategy } = specOf(workload.manifest);
  const { type, rollingUpdate } = mapOf(strategy);
  if (hasExclusiveClaim(workload, manifests)) return because('manifest', 'only one node can use its claim');
  const settings = containers.flatMap((one) => one.settings);
  const election = settings.find(({ text }) => electionOff.test(text));
  if (election !== undefined) return because('manifest', `${election.source} switches leader election off`);
  if (type === 'Recreate') return because('manifest', 'it has one replica and the strategy Recreate');
  if (Number.parseInt(String(mapOf(rollingUpdate)['maxSurge'])) === 0)
    return because('inferred', 'it has one replica and maxSurge 0');
  if (manifests.some((one) => one.isStandIn === true && mountsClaim(workload, one)))
    return because('inferred', 'it has one replica and a claim whose access mode is unknown');
  if (isUnelectedController(workload, manifests))
    return because('inferred', 'it updates custom resources, but has no right to a Lease for an election');
  const local = settings.find(({ text }) => localState.test(text));
  if (local !== undefined) return because('inferred', `${local.source} keeps its data in local files`);
  if (settings.some(({ text, source }) => source === 'its command' && taskScheduler.test(text)))
    return because('inferred', 'its command starts a scheduler, of which a second would repeat each task');
  const services = servicesIn(manifests).filter((one) => selects(one, { metadata: workload }));
  const advertised = settings.find(({ text }) =>
    services.some(({ metadata }) => metadata.name === advertisedHost.exec(text)?.[1]),
  );
  if (advertised !== undefined)
    return because('inferred', `${advertised.source} gives all its pods the same address`);
  const state =
    workload.kind === 'StatefulSet' ? 'each pod of a StatefulSet has its own state' : whyDataStore(workload);
  return state === undefined ? undefined : because('inferred', state);
}

export function whyDataStore({ spec }: Workload, container = spec.containers[0]): string | undefined {
  const program = statefulImages.find((one) => matchesImage(one, container?.image ?? ''));
  if (program !== undefined) return `each ${program} process has its own state`;
  const port = container?.ports?.find(({ containerPort }) => dataStorePorts.has(containerPort));
  return port && `port ${port.containerPort} suggests a data store with its own state`;
}

export function rolesOf({ spec, namespace }: Workload, manifests: readonly Manifest[]): readonly Manifest[] {
  const isOwn = ({ kind, name, namespace: home = namespace }: JsonMap) =>
    kind === 'ServiceAccount' &&
    name === spec.serviceAccountName &&
    (name !== 'default' || home === namespace);
  const names = new Set(
    manifests
      .filter(({ object }) => listOf(fieldAt(object, 'subjects')).map(mapOf).some(isOwn))
      .map(({ object }) => fieldAt(object, 'roleRef', 'name')),
  );
  return manifests.filter(({ object }) => names.has(object.metadata.name));
}

function isUnelectedController(workload: Workload, manifests: readonly Manifest[]): boolean {
  const roles = rolesOf(workload, manifests);
  const may = (name: string, group?: string) => roles.some((one) => roleAllows(one, 'update', name, group));
  const defined = manifests.flatMap((one) => textOf(mapOf(specOf(one)['names'])['plural']) || []);
  // The definitions may be outside the input, but no built-in group has a domain other than k8s.io.
  const named = roles
    .flatMap(({ object }) => listOf(fieldAt(object, 'rules')).map(mapOf))
    .filter(({ apiGroups }) => listOf(apiGroups).some((group) => /\..*(?<!\.k8s\.io)$/.test(textOf(group))))
    .flatMap(({ resources }) => listOf(resources).map((one) => textOf(one).replace('/status', '')));
  return (
    [...defined, ...named].some((plural) => may(`${plural}/status`)) && !may('leases', 'coordination.k8s.io')
  );
}

/** A port is for metrics if every Service that sends to it names it so, and no container has another URL on it. */
function guessMetrics(
  workload: Workload,
  containers: readonly ContainerFacts[],
  manifests: readonly Manifest[],
): Guess {
  const declared = workload.spec.containers.flatMap(({ ports = [] }) => ports);
  const urls = containers
    .flatMap(({ references }) => references)
    .filter(({ ignored, setting }) => ignored === undefined && /:\/\/(?!.*metrics)/.test(setting.text));
  const uses = servicesIn(manifests)
    .filter((service) => selects(service, { metadata: workload }))
    .flatMap(({ metadata, spec: { ports = [] } }) =>
      ports.map(({ name = '', port, targetPort = port }) => {
        const number = portNumber(workload, targetPort);
        const isTargetNamed = metricsName.test(
          declared.find(({ containerPort }) => containerPort === number)?.name ?? '',
        );
        const isScraped = metadata.annotations?.['prometheus.io/scrape'] === 'true';
        // Some servers have their API on a port that they call `metrics`, so the Service has to agree.
        const isDedicated = /-(?:metrics|exporter)$/.test(metadata.name) && (isScraped || isTargetNamed);
        const isCalled = urls.some((one) => one.service === metadata.name && one.port === port);
        const isNamed = name === '' ? isTargetNamed : metricsName.test(name);
        return { number, isMetrics: isDedicated || (isNamed && !isCalled) };
      }),
    );
  const metrics = [...new Set(uses.map(({ number }) => number))].filter((number) =>
    uses.every((one) => one.number !== number || one.isMetrics),
  );
  if (metrics.length === 0) return undefined;
  return {
    statement: { metrics },
    basis: 'inferred',
    evidence: 'the port or its Service is named for metrics',
  };
}
