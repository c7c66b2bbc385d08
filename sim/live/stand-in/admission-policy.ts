/**
 * Replaces the images that a scenario names under `stand-in`. The policy in admission-policy.yaml makes each such
 * container run the stand-in (server.ts) on the node's own files, or the machine's Traefik in place of that image.
 *
 * Invariants:
 * - Only pods are changed, so a workload's template, and every step that changes it, stays as the scenario wrote it.
 * - A container with the image `host` is never changed.
 */

import { join } from 'node:path';

import type { Container, Pod } from '../../../src/api/types/pod.ts';
import { parseYaml } from '../../../src/api/yaml/document.ts';
import type { ApiClient } from '../../../src/client/api-client.ts';
import { pods } from '../../../src/client/resources.ts';
import { embedFile } from '../../../src/embed/embed-file.ts';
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

function policySpecOf(images: readonly string[], hasTraefik: boolean): object {
  const parameters = {
    images,
    programs: hasTraefik ? { [traefikImage]: traefikPath } : {},
    standInCommand: [nodePath, ...nodeCommand.slice(1), scriptPath],
    ordersPath,
    // The image `host` has only the node's installed software, and these may be anywhere.
    hostPaths: Object.entries({
      [nodePath]: process.execPath,
      [scriptPath]: join(packageDirectory, 'dist/stand-in.mjs'),
      [ordersPath]: ordersPath,
      ...(hasTraefik && { [traefikPath]: traefikPath }),
    }),
    probeKinds,
    probeHeader,
  };
  const spec = parseYaml(embedFile(import.meta, 'admission-policy.yaml')) as { variables: object[] };
  // JSON is also a CEL literal, if all values of each list and map have one type.
  const variables = Object.entries(parameters).map(([name, value]) => ({
    name,
    expression: JSON.stringify(value),
  }));
  return { ...spec, variables: [...variables, ...spec.variables] };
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
