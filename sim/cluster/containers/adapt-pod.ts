/**
 * Translates what a simulated node lacks (a kernel, devices, storage drivers, TLS and gRPC servers) into what
 * it has. Only the node's kubelet sees the result. The API objects do not change.
 */

import { isMap } from '../../../src/api/formats/json.ts';
import { appArmorPrefix } from '../../../src/api/pods/annotations.ts';
import type {
  Container,
  EnvVar,
  HttpGetAction,
  LifecycleHandler,
  Pod,
  Probe,
} from '../../../src/api/types/pod.ts';
import type { PersistentVolume } from '../../../src/api/types/storage.ts';
import { probeKinds, type ProbeKind } from './behaviour.ts';
import { usedAnnotation } from '../../../src/api/storage/binding.ts';

/**
 * Carries `KIND CONTAINER` in the request of a probe. Probes of different kinds often send identical requests,
 * and a behaviour can fail one of them. A third word marks a request that a user's program can receive.
 */
export const probeHeader = 'x-drydock-probe';
/** The program of an exec probe. Its argument is the probe's kind. */
export const probeProgram = 'drydock-probe';

/** The volume sources that depend on API objects. All others become empty directories. */
const apiSources = [
  'configMap',
  'downwardAPI',
  'ephemeral',
  'persistentVolumeClaim',
  'projected',
  'secret',
] as const;

type Volume = NonNullable<Pod['spec']['volumes']>[number];

/** Keeps the inline volumes of `csiDriver`, which the node has. */
export function adaptPod(
  pod: Pod,
  adaptHandlers: (container: Container) => Container,
  csiDriver?: string,
): Pod {
  const { containers, initContainers, securityContext, volumes } = pod.spec;
  const adapt = (container: Container): Container => withoutKernelFeatures(adaptHandlers(container), volumes);
  const spec = {
    ...without(pod.spec, 'shareProcessNamespace', 'hostUsers', 'runtimeClassName', 'resourceClaims'),
    containers: containers.map(adapt),
    ...(initContainers && { initContainers: initContainers.map(adapt) }),
    ...(securityContext && {
      securityContext: without(securityContext, 'appArmorProfile', 'supplementalGroupsPolicy', 'sysctls'),
    }),
    ...(volumes && { volumes: volumes.map((volume) => adaptVolume(volume, csiDriver)) }),
  };
  const { annotations = {} } = pod.metadata;
  const profiles = Object.keys(annotations).filter((key) => key.startsWith(appArmorPrefix));
  if (profiles.length === 0) return { ...pod, spec };
  return { ...pod, metadata: { ...pod.metadata, annotations: without(annotations, ...profiles) }, spec };
}

/** Turns a volume of any driver into a directory that is created on first use. */
export function adaptPersistentVolume(volume: PersistentVolume): PersistentVolume {
  const { metadata } = volume;
  if (metadata.annotations?.[usedAnnotation] !== undefined) {
    const annotations = without(metadata.annotations, usedAnnotation);
    return adaptPersistentVolume({ ...volume, metadata: { ...metadata, annotations } });
  }
  if (volume.spec.hostPath?.type === 'DirectoryOrCreate') return volume;
  const hostPath = { path: `/mnt/${volume.metadata.name}`, type: 'DirectoryOrCreate' };
  return { ...volume, spec: { ...without(volume.spec, 'local', 'nfs', 'csi'), hostPath } };
}

function adaptVolume(volume: Volume, csiDriver: string | undefined): Volume {
  const { emptyDir, csi } = volume;
  if (isMap(csi) && csi['driver'] === csiDriver) return volume;
  if (isMap(emptyDir))
    return emptyDir['medium'] === 'Memory' ? volume : { ...volume, emptyDir: without(emptyDir, 'medium') };
  return apiSources.some((source) => source in volume) ? volume : { name: volume.name, emptyDir: {} };
}

function withoutKernelFeatures(container: Container, volumes: readonly Volume[] = []): Container {
  const { env, securityContext, volumeMounts } = container;
  // A simulated disk is not a real mount, so the directory of a subPath would stay behind and block the teardown.
  const subPathsOf = (name: string): readonly string[] =>
    volumes.some((one) => one.name === name && ('persistentVolumeClaim' in one || 'ephemeral' in one))
      ? ['subPath', 'subPathExpr']
      : [];
  return {
    ...container,
    ...(env && { env: env.map(withOptionalFile) }),
    ...(securityContext && { securityContext: without(securityContext, 'appArmorProfile', 'procMount') }),
    ...(volumeMounts && {
      volumeMounts: volumeMounts.map((mount) =>
        without(mount, 'recursiveReadOnly', ...subPathsOf(mount.name)),
      ),
    }),
  };
}

/** A modelled init container writes no files. */
function withOptionalFile(variable: EnvVar): EnvVar {
  const { fileKeyRef } = variable.valueFrom ?? {};
  return fileKeyRef
    ? { ...variable, valueFrom: { fileKeyRef: { ...fileKeyRef, optional: true } } }
    : variable;
}

/** In a pod with a user's program, HTTP probes and hooks keep their paths and headers. */
export function withModelledHandlers(container: Container, hasProgram = false): Container {
  const adapted = { ...container };
  for (const kind of probeKinds) {
    const probe = container[`${kind}Probe`];
    if (probe !== undefined) adapted[`${kind}Probe`] = adaptProbe(probe, kind, container.name, hasProgram);
  }
  const { lifecycle } = container;
  if (lifecycle === undefined) return adapted;
  const { postStart, preStop } = lifecycle;
  const hooks = {
    ...(postStart && { postStart: adaptHook(postStart, hasProgram) }),
    ...(preStop && { preStop: adaptHook(preStop, hasProgram) }),
  };
  return { ...adapted, lifecycle: { ...lifecycle, ...hooks } };
}

function adaptProbe(probe: Probe, kind: ProbeKind, container: string, hasProgram: boolean): Probe {
  const port = (probe.httpGet ?? probe.tcpSocket ?? probe.grpc)?.port;
  if (port === undefined) return { ...probe, exec: { command: [probeProgram, kind] } };
  const kept = hasProgram && probe.httpGet ? without(probe.httpGet, 'host', 'scheme') : undefined;
  const header = { name: probeHeader, value: `${kind} ${container}${kept ? ' http' : ''}` };
  const httpGet: HttpGetAction = { ...kept, port, httpHeaders: [...(kept?.httpHeaders ?? []), header] };
  return { ...without(probe, 'tcpSocket', 'grpc'), httpGet };
}

function adaptHook(hook: LifecycleHandler, hasProgram: boolean): LifecycleHandler {
  if (hook.httpGet === undefined) return hook;
  return { httpGet: hasProgram ? without(hook.httpGet, 'host', 'scheme') : { port: hook.httpGet.port } };
}

/** Returns `object` without some optional properties. */
function without<T extends object>(object: T, ...keys: readonly string[]): T {
  if (!keys.some((key) => key in object)) return object;
  return Object.fromEntries(Object.entries(object).filter(([key]) => !keys.includes(key))) as T;
}
