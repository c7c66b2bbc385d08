import { err, ok, type Result } from '../../../src/base/result.ts';
import { targetLabel } from '../../checks/availability/service-workload.ts';
import { identityOf } from '../../manifests/manifest.ts';
import { ObjectCatalog } from '../../manifests/object-catalog.ts';
import { planApplication, type PlanOptions, type TestPlan } from '../plan-application.ts';
import type { Draft } from './draft.ts';
import { helmTimeoutMillis } from '../../manifests/helm.ts';

/** Plans the test of a draft with the nodes, faults and quorums of `original`, so that no patch can evade them. */
export function replan(draft: Draft, original: TestPlan, options: PlanOptions): Result<TestPlan, string> {
  const items = draft.items();
  const catalog = new ObjectCatalog(
    { readFile: () => '', directory: '' },
    { hasStandIns: true, hasDriver: true, hookTimeoutMillis: helmTimeoutMillis },
  );
  const added = catalog.add(items.map((item) => ({ item, locate: () => 'patch' })));
  if (!added.ok) return err(added.error[0]!.text);
  const sources = new Map(original.manifests.map((manifest) => [identityOf(manifest), manifest]));
  const manifests = added.value.map((manifest) => {
    const { location, locate, renderedBy } = sources.get(identityOf(manifest)) ?? manifest;
    return { ...manifest, location, ...(locate && { locate }), ...(renderedBy && { renderedBy }) };
  });
  // A patch can correct a selector, and the runs show whether it has.
  const inputCauses = (options.inputCauses ?? []).filter(({ reason }) => reason !== 'no-pods');
  const planned = planApplication(manifests, items, { ...options, inputCauses });
  if (!planned.ok) return planned;
  const { application } = planned.value;
  const { nodeGroups, exposure, services } = original.application;
  const { hasReplicas, hasPriorities, singleWriterServices, dependencies } = application.exposure;
  return ok({
    ...planned.value,
    application: {
      ...application,
      nodeGroups,
      exposure: {
        ...exposure,
        hasReplicas,
        hasPriorities: hasPriorities || exposure.hasPriorities,
        singleWriterServices,
        dependencies: [...new Set([...exposure.dependencies, ...dependencies])],
      },
      services: application.services.map((target) => {
        const quorum = services.find((one) => targetLabel(one) === targetLabel(target))?.quorum;
        return { ...target, ...(quorum !== undefined && { quorum }) };
      }),
    },
  });
}
