import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { formatQuantity } from '../formats/quantity.ts';
import { defaultPullPolicy } from './pull-policy.ts';
import { containerTotals } from './totals.ts';

/** The defaults of pods and pod templates (pkg/apis/core/v1 `SetDefaults_*`). */

const terminationGracePeriodSecondsDefault = 30;
const fileModeDefault = 0o644;

/** Defaults a pod spec: the defaults of a template, plus those that apply only to pods. */
export function defaultPodSpec(given: JsonMap): JsonMap {
  const spec = defaultTemplateSpec(given);
  const complete = (container: JsonMap): JsonMap =>
    spec['hostNetwork'] === true
      ? withHostPorts(defaultRequestsToLimits(container))
      : defaultRequestsToLimits(container);
  const result = withValues(spec, {
    enableServiceLinks: spec['enableServiceLinks'] ?? true,
    // A negative period, which once had another meaning, becomes 1 second. Templates keep their value.
    ...(Number(spec['terminationGracePeriodSeconds']) < 0 && { terminationGracePeriodSeconds: 1 }),
    containers: eachOf(spec['containers'], complete),
    initContainers: eachOf(spec['initContainers'], complete),
  });
  return isMap(result['resources'])
    ? withValues(result, { resources: defaultPodResources(result['resources'], result) })
    : result;
}

/**
 * Returns `map` with the given values, ignoring undefined ones. Returns the same object if nothing changes.
 */
function withValues(map: JsonMap, values: JsonMap): JsonMap {
  let result: Record<string, unknown> | undefined;
  for (const name in values) {
    const value = values[name];
    if (value !== undefined && value !== map[name]) (result ??= { ...map })[name] = value;
  }
  return result ?? map;
}

/** Applies `complete` to each object in a list. Returns the same list if nothing changes. */
function eachOf(list: unknown, complete: (item: JsonMap) => JsonMap): unknown {
  if (list === undefined || list === null) return undefined;
  const items = listOf(list);
  const result = items.map((item) => complete(mapOf(item)));
  return items === list && result.every((item, index) => item === items[index]) ? list : result;
}

/** Defaults `hostPort` to `containerPort`, for pods on the host network. */
function withHostPorts(container: JsonMap): JsonMap {
  const ports = eachOf(container['ports'], (port) =>
    withValues(port, { hostPort: port['hostPort'] || port['containerPort'] }),
  );
  return withValues(container, { ports });
}

/**
 * Defaults pod-level resources. If the pod has limits, its requests default to the sum of the container
 * requests, or else to its limits. Huge page limits default to the sum of the container limits.
 */
function defaultPodResources(resources: JsonMap, spec: JsonMap): JsonMap {
  const limits: Record<string, unknown> = { ...mapOf(resources['limits']) };
  const requests: Record<string, unknown> = { ...mapOf(resources['requests']) };
  if (Object.keys({ ...limits, ...requests }).length === 0) return resources;
  for (const [name, amount] of containerTotals(spec, 'limits'))
    if (name.startsWith('hugepages-') && requests[name] === undefined)
      limits[name] ??= formatQuantity(amount);
  if (Object.keys(limits).length === 0) return resources;
  for (const [name, amount] of containerTotals(spec, 'requests'))
    if (name === 'cpu' || name === 'memory') requests[name] ??= formatQuantity(amount);
  for (const [name, limit] of Object.entries(limits))
    if (name === 'cpu' || name === 'memory' || name.startsWith('hugepages-')) requests[name] ??= limit;
  return { ...resources, limits, requests };
}

/** Defaults the spec of a pod template. */
export function defaultTemplateSpec(spec: JsonMap): JsonMap {
  // Keeps `serviceAccountName` and its deprecated alias `serviceAccount` in sync.
  const account = filled(spec['serviceAccountName'], textOf(spec['serviceAccount'])) || undefined;
  return withValues(spec, {
    restartPolicy: filled(spec['restartPolicy'], 'Always'),
    terminationGracePeriodSeconds:
      spec['terminationGracePeriodSeconds'] ?? terminationGracePeriodSecondsDefault,
    dnsPolicy: filled(spec['dnsPolicy'], 'ClusterFirst'),
    securityContext: spec['securityContext'] ?? {},
    schedulerName: filled(spec['schedulerName'], 'default-scheduler'),
    serviceAccountName: account,
    serviceAccount: account,
    containers: eachOf(spec['containers'], defaultContainer),
    initContainers: eachOf(spec['initContainers'], defaultContainer),
    ephemeralContainers: eachOf(spec['ephemeralContainers'], defaultContainer),
    volumes: eachOf(spec['volumes'], defaultVolume),
  });
}

function filled(value: unknown, fallback: string): string {
  return typeof value === 'string' && value !== '' ? value : fallback;
}

function defaultContainer(container: JsonMap): JsonMap {
  return withValues(container, {
    terminationMessagePath: filled(container['terminationMessagePath'], '/dev/termination-log'),
    terminationMessagePolicy: filled(container['terminationMessagePolicy'], 'File'),
    imagePullPolicy: textOf(container['imagePullPolicy']) || defaultPullPolicy(textOf(container['image'])),
    ports: eachOf(container['ports'], (port) =>
      withValues(port, { protocol: filled(port['protocol'], 'TCP') }),
    ),
    env: eachOf(container['env'], defaultEnv),
    livenessProbe: defaultProbe(container['livenessProbe']),
    readinessProbe: defaultProbe(container['readinessProbe']),
    startupProbe: defaultProbe(container['startupProbe']),
    lifecycle: defaultLifecycle(container['lifecycle']),
  });
}

function defaultLifecycle(lifecycle: unknown): unknown {
  if (!isMap(lifecycle)) return lifecycle;
  const { postStart, preStop } = lifecycle;
  return withValues(lifecycle, {
    postStart: isMap(postStart) ? defaultHandler(postStart) : undefined,
    preStop: isMap(preStop) ? defaultHandler(preStop) : undefined,
  });
}

function defaultEnv(variable: JsonMap): JsonMap {
  const valueFrom = mapOf(variable['valueFrom']);
  const { fieldRef } = valueFrom;
  if (!isMap(fieldRef)) return variable;
  return withValues(variable, { valueFrom: withValues(valueFrom, { fieldRef: withApiVersion(fieldRef) }) });
}

function withApiVersion(fieldRef: JsonMap): JsonMap {
  return withValues(fieldRef, { apiVersion: filled(fieldRef['apiVersion'], 'v1') });
}

function defaultProbe(probe: unknown): unknown {
  if (!isMap(probe)) return probe;
  const { timeoutSeconds, periodSeconds, successThreshold, failureThreshold, grpc } = probe;
  return withValues(defaultHandler(probe), {
    timeoutSeconds: timeoutSeconds || 1,
    periodSeconds: periodSeconds || 10,
    successThreshold: successThreshold || 1,
    failureThreshold: failureThreshold || 3,
    grpc: isMap(grpc) ? withValues(grpc, { service: grpc['service'] ?? '' }) : undefined,
  });
}

function defaultHandler(handler: JsonMap): JsonMap {
  const { httpGet } = handler;
  if (!isMap(httpGet)) return handler;
  const { path, scheme } = httpGet;
  return withValues(handler, {
    httpGet: withValues(httpGet, { path: filled(path, '/'), scheme: filled(scheme, 'HTTP') }),
  });
}

/** Defaults each missing request to its limit. */
function defaultRequestsToLimits(container: JsonMap): JsonMap {
  const resources = mapOf(container['resources']);
  const limits = mapOf(resources['limits']);
  const requests = mapOf(resources['requests']);
  if (Object.keys(limits).every((name) => Object.hasOwn(requests, name))) return container;
  return { ...container, resources: { ...resources, requests: { ...limits, ...requests } } };
}

function defaultVolume(volume: JsonMap): JsonMap {
  if (Object.keys(volume).every((key) => key === 'name')) return { ...volume, emptyDir: {} };
  const { hostPath, image, ephemeral } = volume;
  const template = mapOf(ephemeral)['volumeClaimTemplate'];
  return withValues(volume, {
    secret: defaultSource(volume['secret']),
    configMap: defaultSource(volume['configMap']),
    downwardAPI: defaultSource(volume['downwardAPI']),
    projected: defaultSource(volume['projected']),
    hostPath: isMap(hostPath) ? withValues(hostPath, { type: hostPath['type'] ?? '' }) : undefined,
    image: isMap(image)
      ? withValues(image, {
          pullPolicy: textOf(image['pullPolicy']) || defaultPullPolicy(textOf(image['reference'])),
        })
      : undefined,
    ephemeral: isMap(template)
      ? withValues(mapOf(ephemeral), { volumeClaimTemplate: defaultClaimTemplate(template) })
      : undefined,
  });
}

function defaultClaimTemplate(template: JsonMap): JsonMap {
  const spec = mapOf(template['spec']);
  return withValues(template, {
    spec: withValues(spec, { volumeMode: spec['volumeMode'] ?? 'Filesystem' }),
  });
}

/** Defaults a volume source whose files come from API objects. */
function defaultSource(source: unknown): unknown {
  if (!isMap(source)) return source;
  const files = defaultFiles(source);
  return withValues(files, { defaultMode: files['defaultMode'] ?? fileModeDefault });
}

/** Defaults the API version of field references, and the expiration of projected tokens. */
function defaultFiles(source: JsonMap): JsonMap {
  return withValues(source, {
    items: eachOf(source['items'], (file) =>
      isMap(file['fieldRef']) ? withValues(file, { fieldRef: withApiVersion(file['fieldRef']) }) : file,
    ),
    sources: eachOf(source['sources'], (one) => {
      const { downwardAPI, serviceAccountToken: token } = one;
      return withValues(one, {
        downwardAPI: isMap(downwardAPI) ? defaultFiles(downwardAPI) : undefined,
        serviceAccountToken: isMap(token)
          ? withValues(token, { expirationSeconds: token['expirationSeconds'] ?? 3600 })
          : undefined,
      });
    }),
  });
}
