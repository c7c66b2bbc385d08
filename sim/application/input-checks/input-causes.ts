/** sim/application/input-checks has the findings that need the whole input, and no run. */

import type { Manifest } from '../../manifests/manifest.ts';
import { workloadsOf } from '../../manifests/workloads.ts';
import type { Cause } from '../../cluster/service-report.ts';
import { blockedControllers } from './api-access.ts';
import { regeneratedSecrets, repeatedKeys, waitsForDeletedJobs } from './deployments.ts';
import { missingObjects } from './missing-objects.ts';
import { repeatedNames } from './repeated-names.ts';
import { emptySelectors } from './selectors.ts';
import { blockedWaves } from './sync-waves.ts';

interface Surroundings {
  /** The custom resources that are not applied. */
  readonly foreign: readonly Manifest['object'][];
  /** Set if the user states that the input has every object that it refers to. */
  readonly isComplete?: boolean | undefined;
}

export function inputCauses(
  manifests: readonly Manifest[],
  { foreign, isComplete = false }: Surroundings,
): readonly Cause[] {
  const workloads = workloadsOf(manifests);
  return [
    ...missingObjects(manifests, foreign, isComplete),
    ...emptySelectors(manifests, workloads, foreign, isComplete),
    ...waitsForDeletedJobs(workloads),
    ...regeneratedSecrets(manifests, workloads),
    ...blockedWaves(manifests, workloads),
    ...blockedControllers(manifests, workloads, foreign),
    ...repeatedKeys(manifests),
    ...workloads.flatMap((one) => [...repeatedNames(one, manifests)]),
  ];
}
