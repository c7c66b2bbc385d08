/** Finds the names that a pod repeats, which the API server accepts. */

import { textOf } from '../../../src/api/formats/json.ts';
import { allContainers } from '../../../src/api/pods/all-containers.ts';
import { subjectOf } from '../../checks/operations/damage.ts';
import { lastingContainers, selects } from '../../cluster/containers/pod-ports.ts';
import type { Cause } from '../../cluster/service-report.ts';
import { fieldAt } from '../../manifests/fields.ts';
import { titleOf, type Manifest } from '../../manifests/manifest.ts';
import type { Workload } from '../../manifests/workloads.ts';
import { podOf, servicesIn } from '../container-facts.ts';

export function* repeatedNames(workload: Workload, manifests: readonly Manifest[]): Iterable<Cause> {
  const { manifest, spec } = workload;
  const common = { ...subjectOf(manifest), severity: 'warning' } as const;
  const mounts = allContainers(spec).flatMap(({ volumeMounts = [] }) => volumeMounts);
  const claim = spec.volumes
    ?.filter(({ name }) => mounts.some((one) => one.name === name))
    .flatMap((one) => textOf(fieldAt(one, 'persistentVolumeClaim', 'claimName')) || [])
    .find((name, i, all) => all.indexOf(name) < i);
  if (claim !== undefined)
    yield {
      ...common,
      reason: 'repeated-claim',
      cause: `${titleOf(manifest.object)} has the claim ${claim} in two volumes, which a kubelet before 1.35 can fail to mount`,
      remedy: 'define one volume, and mount it twice',
    };
  const declared = lastingContainers(workload).flatMap(({ ports = [] }) => ports);
  for (const service of servicesIn(manifests).filter((one) => selects(one, podOf(workload))))
    for (const { targetPort, protocol } of service.spec.ports ?? []) {
      const named = declared.filter((one) => one.name === targetPort && one.protocol === protocol);
      const [first, second] = new Set(named.map((one) => one.containerPort));
      if (second !== undefined)
        yield {
          ...common,
          reason: 'repeated-port-name',
          cause: `ports ${first} and ${second} of ${titleOf(manifest.object)} are both named ${targetPort}, so Service ${service.metadata.name} reaches only ${first}`,
          remedy: 'give each port of the pod its own name',
        };
    }
}
