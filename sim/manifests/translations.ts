/** What `sim test` does with the custom resources of well-known operators, none of which runs in simulation. */

import { listOf, mapOf, textOf, type JsonMap } from '../../src/api/formats/json.ts';
import type { LocatedObject } from '../../src/api/manifests/manifest.ts';
import { splitGroupVersion } from '../../src/api/meta/resource.ts';
import type { ApiObject, NewObject } from '../../src/api/types/meta.ts';
import { fieldAt } from './fields.ts';
import { placeholderValue } from './placeholders.ts';

type Given = NewObject<ApiObject>;

interface Translation {
  /** Returns the fields of the object to apply, or undefined if the row does not apply to this one. */
  readonly translate: (object: Given, spec: JsonMap) => JsonMap | undefined;
  /** Continues a sentence about the user's object, and names what is left out. */
  readonly notice: string;
  /** Where the user's spec has the fields of the translated spec, if their names differ. */
  readonly fields?: Readonly<Record<string, string>>;
}

/** By kind, or `*` for any, and API group. A kind with `pods` deploys pods that are not simulated. */
const table = new Map<string, Translation | 'pods'>([
  [
    'Rollout.argoproj.io',
    {
      translate: deploymentOf,
      notice:
        'is tested as a Deployment with a rolling update, without its steps, pauses, analyses, traffic routing and switch of Services',
      fields: { rollingUpdate: 'canary' },
    },
  ],
  [
    'ScaledObject.keda.sh',
    {
      translate: autoscalerOf,
      notice:
        'is tested as its autoscaler, without scaling to zero, pauses, the fallback and triggers other than CPU and memory',
      fields: {
        minReplicas: 'minReplicaCount',
        maxReplicas: 'maxReplicaCount',
        metrics: 'triggers',
        behavior: 'advanced',
      },
    },
  ],
  [
    'HorizontalPodAutoscaler.autoscaling',
    {
      translate: withoutScaleToZero,
      notice:
        'is tested with minReplicas: 1; the API server rejects 0 unless the feature gate HPAScaleToZero is enabled',
    },
  ],
  [
    'Secret.',
    { translate: withoutEncryption, notice: 'gets placeholder values, because SOPS has encrypted it' },
  ],
  [
    'ConfigMap.',
    { translate: withoutEncryption, notice: 'gets placeholder values, because SOPS has encrypted it' },
  ],
  ['Certificate.cert-manager.io', { translate: certificateSecretOf, notice: secretNotice('cert-manager') }],
  ['ExternalSecret.external-secrets.io', secretSource('External Secrets', 'target', 'name')],
  ['ExternalSecret.kubernetes-client.io', secretSource('External Secrets')],
  ['SealedSecret.bitnami.com', secretSource('Sealed Secrets')],
  ['OnePasswordItem.onepassword.com', secretSource('the 1Password operator')],
  ['VaultStaticSecret.secrets.hashicorp.com', secretSource('the Vault operator', 'destination', 'name')],
  ['VaultDynamicSecret.secrets.hashicorp.com', secretSource('the Vault operator', 'destination', 'name')],
  ['VaultPKISecret.secrets.hashicorp.com', secretSource('the Vault operator', 'destination', 'name')],
  ...Object.entries({
    'acid.zalan.do': 'postgresql',
    'actions.github.com': 'AutoscalingRunnerSet',
    'argoproj.io':
      'Application ApplicationSet ArgoCD CronWorkflow EventBus EventSource Experiment Sensor Workflow',
    'ceph.rook.io': 'CephCluster CephFilesystem CephObjectStore',
    'clickhouse.altinity.com': 'ClickHouseInstallation',
    'databases.spotahome.com': 'RedisFailover',
    'dragonflydb.io': 'Dragonfly',
    'elasticsearch.k8s.elastic.co': 'Elasticsearch',
    'flagger.app': 'Canary',
    'flink.apache.org': 'FlinkDeployment',
    'fluxcd.controlplane.io': 'FluxInstance ResourceSet',
    'grafana.integreatly.org': 'Grafana',
    'helm.cattle.io': 'HelmChart',
    'helm.fluxcd.io': 'HelmRelease',
    'helm.toolkit.fluxcd.io': '*',
    'install.istio.io': 'IstioOperator',
    'k8s.keycloak.org': 'Keycloak',
    'k8s.mariadb.com': 'MariaDB',
    'kafka.strimzi.io': 'Kafka KafkaBridge KafkaConnect KafkaMirrorMaker2',
    'keda.sh': 'ScaledJob',
    'kibana.k8s.elastic.co': 'Kibana',
    'kubevirt.io': 'VirtualMachine',
    'kustomize.toolkit.fluxcd.io': '*',
    'minio.min.io': 'Tenant',
    'mongodbcommunity.mongodb.com': 'MongoDBCommunity',
    'monitoring.coreos.com': 'Alertmanager Prometheus PrometheusAgent ThanosRuler',
    'mysql.oracle.com': 'InnoDBCluster',
    'opentelemetry.io': 'OpenTelemetryCollector',
    'operator.victoriametrics.com': 'VMAgent VMAlert VMAlertmanager VMCluster VMSingle',
    'operators.coreos.com': 'Subscription',
    'postgres-operator.crunchydata.com': 'PostgresCluster',
    'postgresql.cnpg.io': 'Cluster Pooler',
    'rabbitmq.com': 'RabbitmqCluster',
    'ray.io': 'RayCluster RayJob RayService',
    'redis.redis.opstreelabs.in': 'Redis RedisCluster RedisReplication RedisSentinel',
    'serving.kserve.io': 'InferenceService',
    'sparkoperator.k8s.io': 'SparkApplication',
  }).flatMap(([group, kinds]) => kinds.split(' ').map((kind) => [`${kind}.${group}`, 'pods'] as const)),
]);

function rowOf({ kind, apiVersion }: Given): Translation | 'pods' | undefined {
  const { group } = splitGroupVersion(apiVersion);
  return table.get(`${kind}.${group}`) ?? table.get(`*.${group}`);
}

/** Reports whether an object is known to deploy pods, by its kind or its pod template. */
export function deploysPods(object: Given): boolean {
  const { template, jobTemplate, workloadRef } = mapOf(fieldAt(object, 'spec'));
  return (
    rowOf(object) === 'pods' ||
    object.kind === 'Pod' ||
    (fieldAt(template, 'spec', 'containers') ?? jobTemplate ?? workloadRef) !== undefined
  );
}

/** Reports whether a Rollout takes its pod template from a Deployment, which it then replaces. */
export function takesTemplate(rollout: Given, { kind, metadata }: Given): boolean {
  if (rollout.kind !== 'Rollout' || kind !== 'Deployment') return false;
  const isBeside = (rollout.metadata.namespace ?? 'default') === (metadata.namespace ?? 'default');
  return isBeside && fieldAt(rollout, 'spec', 'workloadRef', 'name') === metadata.name;
}

export interface Translated extends LocatedObject {
  readonly notice: string;
  readonly sources: readonly Given[];
}

export function translate(
  { object, locate }: LocatedObject,
  siblings: readonly LocatedObject[],
): Translated | undefined {
  const row = rowOf(object);
  if (row === undefined || row === 'pods') return undefined;
  const referenced = siblings.find((one) => takesTemplate(object, one.object));
  const { template, selector } = mapOf(fieldAt(referenced?.object, 'spec'));
  const fields = row.translate(object, {
    selector,
    ...mapOf(fieldAt(object, 'spec')),
    ...(referenced && { template }),
  });
  if (fields === undefined) return undefined;
  return {
    // This removes the fields that are undefined.
    object: JSON.parse(JSON.stringify(fields)) as Given,
    locate: (path) =>
      referenced !== undefined && path[1] === 'template'
        ? referenced.locate(path)
        : locate(path.map((step) => row.fields?.[step] ?? step)),
    notice: row.notice,
    sources: referenced === undefined ? [object] : [object, referenced.object],
  };
}

/** Points an autoscaler of a Rollout to the Deployment that replaces it. */
export function withTranslatedTarget(object: Given): Given {
  const spec = mapOf(fieldAt(object, 'spec'));
  const { kind, name } = mapOf(spec['scaleTargetRef']);
  const changes = { spec: { ...spec, scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name } } };
  return kind === 'Rollout' ? { ...object, ...changes } : object;
}

function deploymentOf({ metadata }: Given, spec: JsonMap): JsonMap | undefined {
  const { replicas, selector, minReadySeconds, revisionHistoryLimit, progressDeadlineSeconds } = spec;
  if (spec['template'] === undefined && spec['workloadRef'] !== undefined) return undefined;
  const { canary, blueGreen } = mapOf(spec['strategy']);
  const { maxSurge, maxUnavailable } = mapOf(canary);
  // With these, the old version keeps all its pods until the new one is available.
  const keepsPods = (blueGreen ?? fieldAt(canary, 'trafficRouting')) !== undefined;
  const rollingUpdate = keepsPods ? { maxSurge: '100%', maxUnavailable: 0 } : { maxSurge, maxUnavailable };
  const template: unknown = JSON.parse(JSON.stringify(spec['template'] ?? {}), (_, value: unknown) =>
    value === 'rollouts-pod-template-hash' ? 'pod-template-hash' : value,
  );
  const common = { replicas, selector, minReadySeconds, revisionHistoryLimit, progressDeadlineSeconds };
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata,
    spec: { ...common, template, strategy: { rollingUpdate } },
  };
}

function autoscalerOf({ metadata }: Given, spec: JsonMap): JsonMap {
  const { apiVersion = 'apps/v1', kind = 'Deployment', name: target } = mapOf(spec['scaleTargetRef']);
  const { name = `keda-hpa-${metadata.name}`, behavior } = mapOf(
    fieldAt(spec, 'advanced', 'horizontalPodAutoscalerConfig'),
  );
  return {
    apiVersion: 'autoscaling/v2',
    kind: 'HorizontalPodAutoscaler',
    metadata: { ...metadata, name },
    spec: {
      scaleTargetRef: { apiVersion, kind, name: target },
      minReplicas: spec['minReplicaCount'] || 1,
      maxReplicas: spec['maxReplicaCount'] ?? 100,
      metrics: listOf(spec['triggers']).map(mapOf).map(metricOf),
      behavior,
    },
  };
}

function metricOf({ type: name, metricType, metadata }: JsonMap): JsonMap {
  if (name !== 'cpu' && name !== 'memory')
    return {
      type: 'External',
      external: { metric: { name }, target: { type: 'AverageValue', averageValue: '1' } },
    };
  const { value, type = metricType, containerName: container } = mapOf(metadata);
  const target =
    type === 'AverageValue'
      ? { type, averageValue: value }
      : { type: 'Utilization', averageUtilization: Number(value) };
  return container
    ? { type: 'ContainerResource', containerResource: { name, container, target } }
    : { type: 'Resource', resource: { name, target } };
}

/** Without a metric from outside the pods, no cluster accepts a minimum of 0. */
function withoutScaleToZero(object: Given, spec: JsonMap): JsonMap | undefined {
  const canWake = listOf(spec['metrics']).some((one) =>
    ['External', 'Object'].includes(textOf(mapOf(one)['type'])),
  );
  return spec['minReplicas'] === 0 && canWake
    ? { ...object, spec: { ...spec, selector: undefined, minReplicas: 1 } }
    : undefined;
}

function placeholders(keys: readonly string[]): JsonMap {
  return Object.fromEntries(keys.map((key) => [key, placeholderValue]));
}

function withoutEncryption(object: Given): JsonMap | undefined {
  const { apiVersion, kind, metadata, sops, data, stringData } = mapOf(object);
  if (sops === undefined) return undefined;
  const keys = Object.keys({ ...mapOf(data), ...mapOf(stringData) });
  return { apiVersion, kind, metadata, [kind === 'Secret' ? 'stringData' : 'data']: placeholders(keys) };
}

function secretNotice(operator: string): string {
  return `is replaced by its Secret with placeholder values, because the cluster does not run ${operator}`;
}

/** `namePath` leads to the Secret's name in the spec. placeholders.ts adds the keys that pods need. */
function secretSource(operator: string, ...namePath: readonly string[]): Translation {
  return {
    translate: ({ metadata: { name, namespace } }, spec) => ({
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name: textOf(fieldAt(spec, ...namePath)) || name, namespace },
    }),
    notice: secretNotice(operator),
  };
}

function certificateSecretOf({ metadata }: Given, { secretName: name }: JsonMap): JsonMap | undefined {
  if (textOf(name) === '') return undefined;
  // The Secret appears with its Certificate, but is not deleted with it.
  const policy = 'helm.sh/hook' in mapOf(metadata.annotations) && {
    'helm.sh/hook-delete-policy': 'before-hook-creation',
  };
  return {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: {
      name,
      namespace: metadata.namespace,
      annotations: metadata.annotations && { ...metadata.annotations, ...policy },
    },
    type: 'kubernetes.io/tls',
    stringData: placeholders(['tls.crt', 'tls.key', 'ca.crt']),
  };
}
