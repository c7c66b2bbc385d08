/** Reads what each container's manifests and behaviour say about it. */

import { allContainers } from '../../src/api/pods/all-containers.ts';
import type { Container } from '../../src/api/types/pod.ts';
import type { Service } from '../../src/api/types/service.ts';
import { isService } from '../checks/availability/service-workload.ts';
import { findBehaviour, workloadId, type Behaviour, type PodLike } from '../cluster/containers/behaviour.ts';
import { settingsOf, type Setting } from '../cluster/containers/container-settings.ts';
import { selects } from '../cluster/containers/pod-ports.ts';
import { lastChangeMillisOf } from '../cluster/containers/run-plan.ts';
import { decode } from '../manifests/decode.ts';
import { namespaceOf, type Manifest } from '../manifests/manifest.ts';
import { annotationsOf, podTemplateOf } from '../manifests/pod-templates.ts';
import type { Workload } from '../manifests/workloads.ts';
import { findReferences, type Reference } from '../cluster/traffic/dependencies.ts';
import { findLocalReferences } from '../cluster/traffic/local-calls.ts';
import { resolveCalls, type Calls, type References } from '../cluster/traffic/resolve-calls.ts';
import { similarService } from './guesses/similar-names.ts';

export interface ContainerFacts extends References, Calls {
  readonly workload: Workload;
  readonly container: Container;
  readonly settings: readonly Setting[];
  readonly stated: Behaviour;
  /** The last time that its behaviour states for a change, or 0. */
  readonly lastChangeMillis: number;
}

export function podOf({ manifest, namespace, labels, spec }: Workload): PodLike {
  const annotations = annotationsOf(podTemplateOf(manifest) ?? {});
  return { metadata: { namespace, labels, annotations }, workload: workloadId(manifest.object), spec };
}

/** Decoding is slow, and the Services are needed for every finding. */
const decodedServices = new WeakMap<readonly Manifest[], readonly Service[]>();

/** Returns the manifests' Services, each with its namespace. */
export function servicesIn(manifests: readonly Manifest[]): readonly Service[] {
  return decodedServices.getOrInsertComputed(manifests, () =>
    manifests
      .filter(({ object }) => isService(object))
      .map((manifest) => {
        const service = decode(manifest).object as Service;
        return { ...service, metadata: { ...service.metadata, namespace: namespaceOf(manifest)! } };
      }),
  );
}

/** `elsewhere` has the Services whose pods only other groups run, as `namespace/name`. */
export function containerFactsOf(
  manifests: readonly Manifest[],
  workloads: readonly Workload[],
  behaviours: readonly Behaviour[],
  elsewhere: readonly string[] = [],
): readonly ContainerFacts[] {
  const objects = new Map(
    manifests.map((one) => [
      `${one.object.kind} ${namespaceOf(one)}/${one.object.metadata.name}`,
      one.object,
    ]),
  );
  const services = servicesIn(manifests);
  const servicesNamed = (name: string) => services.filter(({ metadata }) => metadata.name === name);
  const all = workloads.flatMap((workload) =>
    allContainers(workload.spec).map((container) => ({
      workload,
      container,
      settings: settingsOf(podOf(workload), container, (kind, namespace, name) =>
        objects.get(`${kind} ${namespace}/${name}`),
      ),
    })),
  );
  // A file that a Service's own pods also mount describes the whole application, not the needs of one reader.
  const isShared = ({ service, setting: { isFile, source, text }, peers }: Reference): boolean =>
    isFile === true &&
    peers === undefined &&
    all.some(
      ({ workload, settings }) =>
        servicesNamed(service).some((one) => selects(one, podOf(workload))) &&
        settings.some((one) => one.source === source && one.text === text),
    );
  return all.map(({ workload, container, settings }) => {
    const pod = podOf(workload);
    const stated = findBehaviour(behaviours, pod, container) ?? {};
    const references = findReferences(pod, container, settings, servicesNamed).map((one, _, others) => {
      if (elsewhere.includes(`${one.namespace}/${one.service}`))
        return { ...one, isExternal: false, ignored: one.ignored ?? 'another group tests it' };
      if (one.ignored === undefined && isShared(one))
        return { ...one, ignored: 'its own pods mount the same file' };
      const similar = similarService(one, others, pod, services);
      return similar === undefined ? one : { ...one, isExternal: false, similar };
    });
    const localReferences = findLocalReferences(pod, container, settings).map((one) => {
      const isOwnFile = all.some(
        (other) =>
          other.container === one.callee &&
          other.settings.some(({ isFile, source }) => isFile === true && source === one.source),
      );
      return isOwnFile ? { ...one, ignored: 'that container mounts the same file' } : one;
    });
    const found = { references, localReferences };
    return {
      workload,
      container,
      settings,
      stated,
      ...found,
      ...resolveCalls(pod, container, stated, found),
      lastChangeMillis: workload.kind.endsWith('Job') ? 0 : lastChangeMillisOf(stated),
    };
  });
}
