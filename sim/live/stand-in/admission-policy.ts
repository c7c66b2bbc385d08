/**
 * Replaces the images that a scenario names under `stand-in`. An admission policy makes each such container run
 * the stand-in (server.ts) on the node's own files, or the machine's Traefik in place of that image.
 *
 * Invariants:
 * - Only pods are changed, so a workload's template, and every step that changes it, stays as the scenario wrote it.
 * - A container with the image `host` is never changed.
 */

import { join } from 'node:path';

import type { Container, Pod } from '../../../src/api/types/pod.ts';
import type { ApiClient } from '../../../src/client/api-client.ts';
import { pods } from '../../../src/client/resources.ts';
import { makeDirectory } from '../../../src/host/files/atomic-file.ts';
import type { Mount } from '../../../src/host/namespaces/private-root.ts';
import { packageDirectory } from '../../../src/host/program.ts';
import { nodeCommand } from '../../../src/platform/os/process/signals.ts';
import { probeHeader } from '../../cluster/containers/adapt-pod.ts';
import { probeKinds } from '../../cluster/containers/behaviour.ts';
import { traefikImage } from '../../scenario/real-entrance.ts';

const group = 'admissionregistration.k8s.io';
const name = 'drydock-stand-ins';
const [nodePath, scriptPath, traefikPath] = ['/drydock-node', '/drydock-stand-in.mjs', '/drydock-traefik'];
const ordersPath = '/drydock-orders';
const uidVariable = { name: 'DRYDOCK_POD_UID', valueFrom: { fieldRef: { fieldPath: 'metadata.uid' } } };
/** Traefik exits if it cannot search its home, and only root can search that of the image `host`. */
const homeVariable = { name: 'HOME', value: '/' };

/** Returns what the nodes need of this machine. Without `traefik`, its image is replaced like any other. */
export function standInMounts(orders: string, traefik: string | undefined): readonly Mount[] {
  makeDirectory(orders);
  return Object.entries({
    [ordersPath]: orders,
    ...(traefik !== undefined && { [traefikPath]: traefik }),
  }).map(([target, source]) => ({ source, target, isReadOnly: true }));
}

/** Returns the image in whose place a container runs the stand-in. */
export function replacedImageOf({ command, args }: Container): string | undefined {
  return command?.at(-1) === scriptPath ? args?.[1] : undefined;
}

/** Returns a pod with the images that it had before the policy replaced any. */
export function withOwnImages(pod: Pod): Pod {
  const restore = (all: readonly Container[] = []): Container[] =>
    all.map((one) => ({ ...one, image: replacedImageOf(one) ?? one.image }) as Container);
  const { containers, initContainers } = pod.spec;
  return {
    ...pod,
    spec: { ...pod.spec, containers: restore(containers), initContainers: restore(initContainers) },
  };
}

/** Returns a CEL literal. The values of a map must have one type. */
function literal(value: unknown): string {
  if (typeof value !== 'object') return JSON.stringify(value);
  return `{${Object.entries(value!)
    .map(([key, one]) => `"${key}": dyn(${literal(one)})`)
    .join(', ')}}`;
}

/** Returns the CEL expression of the patches that add items to the list `field`, whose JSON pointer is `path`. */
function append(field: string, path: string, items: readonly object[]): string {
  const additions = items.map(
    (item) => `JSONPatch{op: "add", path: ${path} + "/-", value: ${literal(item)}}`,
  );
  return `(has(${field}) ? [] : [JSONPatch{op: "add", path: ${path}, value: []}]) + [${additions.join(', ')}]`;
}

/** Returns the CEL expression of the JSON patch for one list of containers. `c` is the one at the index `i`. */
function patchOf(list: string, isReplaced: string, mounts: readonly object[], hasTraefik: boolean): string {
  const at = (field: string): string => `"/spec/${list}/" + string(i) + "/${field}"`;
  const set = (field: string, value: string): string =>
    `JSONPatch{op: "add", path: ${at(field)}, value: ${value}}`;
  const standIn = [
    set('command', JSON.stringify([nodePath, ...nodeCommand.slice(1), scriptPath])),
    set('args', `["${ordersPath}/$(${uidVariable.name})-" + string(c.name) + ".json", string(c.image)]`),
  ];
  const changes = [
    `[${set('image', '"host"')}, ${set('workingDir', '"/"')}]`,
    `(${hasTraefik} && c.image.matches("${traefikImage}") ? [${set('command', `["${traefikPath}"]`)}] : [${standIn.join(', ')}])`,
    append('c.volumeMounts', at('volumeMounts'), mounts),
    append('c.env', at('env'), [uidVariable, homeVariable]),
  ];
  // The stand-in serves only plain HTTP, and the image's own programs are missing.
  const probes = probeKinds.map((kind) => {
    const probe = `${kind}Probe`;
    const removals = ['grpc', 'httpGet'].map(
      (type) => `(has(c.${probe}.${type}) ? [JSONPatch{op: "remove", path: ${at(`${probe}/${type}`)}}] : [])`,
    );
    const header = { name: probeHeader, value: kind };
    return `(!has(c.${probe}) || has(c.${probe}.tcpSocket) ? [] :
      has(c.${probe}.httpGet) && c.${probe}.httpGet.?scheme.orValue("") != "HTTPS" ?
      ${append(`c.${probe}.httpGet.httpHeaders`, at(`${probe}/httpGet/httpHeaders`), [header])} :
      ${removals.join(' + ')} + [${set(`${probe}/exec`, '{"command": ["true"]}')}])`;
  });
  return `object.spec.?${list}.orValue([]).transformList(i, c, ${isReplaced}, ${[...changes, ...probes].join(' + ')}).flatten()`;
}

function policySpecOf(images: readonly string[], hasTraefik: boolean): object {
  const matches = images.map((expression) => `c.image.matches(${JSON.stringify(expression)})`);
  const isReplaced = `c.image != "host" && (${matches.join(' || ')})`;
  // The image `host` has only the node's installed software, and these may be anywhere.
  const paths = Object.entries({
    [nodePath]: process.execPath,
    [scriptPath]: join(packageDirectory, 'dist/stand-in.mjs'),
    [ordersPath]: ordersPath,
    ...(hasTraefik && { [traefikPath]: traefikPath }),
  });
  const volumes = paths.map(([, path], i) => ({ name: `${name}-${i}`, hostPath: { path } }));
  const mounts = paths.map(([mountPath], i) => ({ name: `${name}-${i}`, mountPath }));
  const expressions = [
    append('object.spec.volumes', '"/spec/volumes"', volumes),
    ...['initContainers', 'containers'].map((list) => patchOf(list, isReplaced, mounts, hasTraefik)),
  ];
  const hasImage = `(object.spec.containers + object.spec.?initContainers.orValue([])).exists(c, ${isReplaced})`;
  return {
    matchConstraints: {
      resourceRules: [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] }],
    },
    matchConditions: [{ name: 'has-image', expression: hasImage }],
    reinvocationPolicy: 'Never',
    mutations: expressions.map((expression) => ({ patchType: 'JSONPatch', jsonPatch: { expression } })),
  };
}

/**
 * Applies the policy for the images that match these regular expressions. Repeat the call until it returns true, which
 * means that the server of every client uses the policy. Rejects with ApiError or NetworkError.
 */
export async function installStandIns(
  clients: readonly ApiClient[],
  images: readonly string[],
  hasTraefik: boolean,
): Promise<boolean> {
  const options = { type: 'apply', fieldManager: name } as const;
  const apply = (kind: string, resource: string, spec: object): Promise<unknown> => {
    const object = { apiVersion: `${group}/v1`, kind, metadata: { name }, spec };
    return clients[0]!
      .resource({ group, version: 'v1', resource, kind, namespaced: false })
      .patch(name, object, options);
  };
  await apply(
    'MutatingAdmissionPolicy',
    'mutatingadmissionpolicies',
    policySpecOf([...images, `^${name}$`], hasTraefik),
  );
  await apply('MutatingAdmissionPolicyBinding', 'mutatingadmissionpolicybindings', { policyName: name });
  const spec = { containers: [{ name, image: name }] };
  const probe = { apiVersion: 'v1', kind: 'Pod', metadata: { name, namespace: 'default' }, spec };
  for (const client of clients) {
    // Only a dry run shows that a server uses the policy.
    const pod = await client
      .resource(pods)
      .patch(name, probe, { ...options, namespace: 'default', dryRun: 'All' });
    if (pod.spec.containers[0]!.image !== 'host') return false;
  }
  return true;
}
