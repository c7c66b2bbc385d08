/** Builds the pods that run the probe on any runtime, from what a node already has. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import type { NewObject } from '../../../api/types/meta.ts';
import type { Node } from '../../../api/types/node.ts';
import type { Pod } from '../../../api/types/pod.ts';
import { hostImage } from '../../../api/pods/host-image.ts';
import { installDirectory, nodejsAnnotation, packageDirectory } from '../../program.ts';
import type { ProbeTask } from './probe.ts';

/** Where a pod with the role `write` has the claim of its own name. */
export const claimPath = '/drydock-check';
/** A containerd without any image has to pull its sandbox image from this registry anyway. */
const fallbackImage = 'registry.k8s.io/pause:3.10';

export function isolationOf({ metadata }: Node): string | undefined {
  return metadata.labels?.['drydock.dev/isolation'];
}

export function probePod(name: string, node: Node, task: ProbeTask, lifetimeSeconds: number): NewObject<Pod> {
  const isContainerd = isolationOf(node) === 'containerd';
  // A node with another kubelet has no annotation, so its Node.js is looked up in the PATH.
  const nodejs = node.metadata.annotations?.[nodejsAnnotation];
  const path = { name: 'PATH', value: `${installDirectory}/bin:/usr/local/bin:/usr/bin` };
  const hostPaths = hostPathsOf(node, nodejs);
  const hasClaim = task.role === 'write';
  // The node may run another release, so the pod gets the text of the program.
  const program = readFileSync(join(packageDirectory, 'dist/cluster-probe.mjs'), 'utf8');
  const command = [nodejs ?? 'node', '--input-type=module', '--eval', program, JSON.stringify(task)];
  const container = {
    name: 'probe',
    image: isContainerd ? localImageOf(node) : hostImage,
    imagePullPolicy: 'IfNotPresent' as const,
    // The kubelet replaces $$ with $.
    command: command.map((word) => word.replaceAll('$', () => '$$')),
    env: [
      { name: 'POD_IP', valueFrom: { fieldRef: { fieldPath: 'status.podIP' } } },
      ...(isContainerd ? [path] : []),
    ],
    ports: task.role === 'serve' ? [{ name, containerPort: task.port }] : [],
    terminationMessagePolicy: 'FallbackToLogsOnError' as const,
    volumeMounts: [
      ...hostPaths.map((mountPath, i) => ({ name: `host-${i}`, mountPath, readOnly: true })),
      ...(hasClaim ? [{ name: 'claim', mountPath: claimPath }] : []),
    ],
  };
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, labels: { role: task.role } },
    spec: {
      // The scheduler could preempt another pod to make room.
      nodeName: node.metadata.name,
      tolerations: [{ operator: 'Exists' }],
      ...(task.role === 'resolve' && { hostNetwork: true, dnsPolicy: 'Default' }),
      restartPolicy: 'Never',
      activeDeadlineSeconds: lifetimeSeconds,
      // The deletion then does not wait for the kubelet, which may be down.
      terminationGracePeriodSeconds: 0,
      automountServiceAccountToken: false,
      // The image's own user may be unable to write to a new volume.
      ...(isContainerd && { securityContext: { runAsUser: 0 } }),
      containers: [container],
      volumes: [
        ...hostPaths.map((each, i) => ({ name: `host-${i}`, hostPath: { path: each } })),
        ...(hasClaim ? [{ name: 'claim', persistentVolumeClaim: { claimName: name } }] : []),
      ],
    },
  };
}

/** Returns the mounts that provide Node.js and its libraries. The image `host` lacks nested mounts. */
function hostPathsOf(node: Node, nodejs = '/usr/local'): readonly string[] {
  if (isolationOf(node) === 'process') return [];
  if (isolationOf(node) !== 'containerd') return [nodejs];
  // containerd would create a missing /lib64 on the host.
  const hasLib64 = node.status?.nodeInfo?.['architecture'] === 'amd64';
  return ['/usr', '/lib', ...(hasLib64 ? ['/lib64'] : []), nodejs];
}

/** Returns the node's smallest image, which is normally the sandbox image. None of its files is run. */
function localImageOf({ status }: Node): string {
  const images = (status?.images ?? []).toSorted((a, b) => (a.sizeBytes ?? 0) - (b.sizeBytes ?? 0));
  return images.flatMap(({ names = [] }) => names.slice(-1))[0] ?? fallbackImage;
}
