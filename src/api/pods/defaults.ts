import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { formatQuantity } from '../formats/quantity.ts';
import { containerTotals } from './totals.ts';

/** What Kubernetes documents as defaults for pods and pod templates (pkg/apis/core/v1 `SetDefaults_*`). */

const terminationGracePeriodSecondsDefault = 30;
const imageNameLengthMax = 255;
const fileModeDefault = 0o644;

/** A pod's spec: a template's, and what only pods themselves get. */
export function defaultPodSpec(given: JsonMap): JsonMap {
  const spec = defaultTemplateSpec(given);
  const complete = (container: JsonMap): JsonMap =>
    spec['hostNetwork'] === true
      ? withHostPorts(requestWhatIsLimited(container))
      : requestWhatIsLimited(container);
  const result = withValues(spec, {
    enableServiceLinks: spec['enableServiceLinks'] ?? true,
    // A negative period is taken as the shortest one (it once meant something else); templates keep theirs.
    ...(Number(spec['terminationGracePeriodSeconds']) < 0 && { terminationGracePeriodSeconds: 1 }),
    containers: eachOf(spec['containers'], complete),
    initContainers: eachOf(spec['initContainers'], complete),
  });
  return isMap(result['resources'])
    ? withValues(result, { resources: defaultBudget(result['resources'], result) })
    : result;
}

/** `map` with these values; the very same when it has them already. undefined says nothing. */
function withValues(map: JsonMap, values: JsonMap): JsonMap {
  let result: Record<string, unknown> | undefined;
  for (const name in values) {
    const value = values[name];
    if (value !== undefined && value !== map[name]) (result ??= { ...map })[name] = value;
  }
  return result ?? map;
}

/** The list with what `complete` makes of each of its objects; the very same when nothing lacked anything. */
function eachOf(list: unknown, complete: (item: JsonMap) => JsonMap): unknown {
  if (list === undefined) return undefined;
  const items = listOf(list);
  const result = items.map((item) => complete(mapOf(item)));
  return items === list && result.every((item, index) => item === items[index]) ? list : result;
}

/** On the host's network a port is the host's. */
function withHostPorts(container: JsonMap): JsonMap {
  const ports = eachOf(container['ports'], (port) =>
    withValues(port, { hostPort: port['hostPort'] || port['containerPort'] }),
  );
  return withValues(container, { ports });
}

/**
 * A pod that is limited as a whole requests what its containers do or, where they say nothing, what it may have. Of huge pages it may have
 * what they may.
 */
function defaultBudget(resources: JsonMap, spec: JsonMap): JsonMap {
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

/** The spec of a pod template. */
export function defaultTemplateSpec(spec: JsonMap): JsonMap {
  // The deprecated name of the field and the field follow each other.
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

function filled(value: unknown, otherwise: string): string {
  return typeof value === 'string' && value !== '' ? value : otherwise;
}

function defaultContainer(container: JsonMap): JsonMap {
  return withValues(container, {
    terminationMessagePath: filled(container['terminationMessagePath'], '/dev/termination-log'),
    terminationMessagePolicy: filled(container['terminationMessagePolicy'], 'File'),
    imagePullPolicy: textOf(container['imagePullPolicy']) || pullPolicyOf(textOf(container['image'])),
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

/** `registry:5000/team/app:1`: an optional host, a path in lower case, an optional tag. */
const imageReference =
  /^(?:[\w.-]+(?::\d+)?\/)?[a-z0-9]+(?:[._-]+[a-z0-9]+)*(?:\/[a-z0-9]+(?:[._-]+[a-z0-9]+)*)*(?::([\w][\w.-]*))?$/;

/** Images without a tag, or tagged latest, may have changed: they are pulled every time. */
function pullPolicyOf(image: string): string {
  const match = image.length > imageNameLengthMax ? null : imageReference.exec(image);
  return match !== null && (match[1] ?? 'latest') === 'latest' ? 'Always' : 'IfNotPresent';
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

/** Limits without requests request what they limit. */
function requestWhatIsLimited(container: JsonMap): JsonMap {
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
          pullPolicy: textOf(image['pullPolicy']) || pullPolicyOf(textOf(image['reference'])),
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

/** A volume made of files that come from the cluster. */
function defaultSource(source: unknown): unknown {
  if (!isMap(source)) return source;
  const files = defaultFiles(source);
  return withValues(files, { defaultMode: files['defaultMode'] ?? fileModeDefault });
}

/** Sources that project fields of the pod name the version those fields are read in. */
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
