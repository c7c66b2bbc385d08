import type { ApiObject } from '../../../../src/api/types/meta.ts';
import type { ResourceRef } from '../../../../src/client/api-client.ts';
import {
  configMaps,
  controllerRevisions,
  namespaces,
  pods,
  serviceAccounts,
} from '../../../../src/client/resources.ts';
import { namespace as namespaceController } from '../../../../src/controllers/housekeeping/namespace.ts';
import { rootCaPublisher } from '../../../../src/controllers/identity/root-ca-publisher.ts';
import { serviceAccount } from '../../../../src/controllers/identity/service-account.ts';
import { populate } from '../objects/population.ts';
import { defineReconciler } from '../reconcilers/reconciler.ts';
import { discoveryOutage, planDiscoveryOutage } from '../stand-ins/discovery-outage.ts';
import { PodRunner } from '../stand-ins/pod-runner.ts';
import { populateReportedPods } from '../stand-ins/reported-objects.ts';
import { durationSchema } from '../value-schemas.ts';

const content: readonly ResourceRef<ApiObject>[] = [pods, configMaps, serviceAccounts, controllerRevisions];

/** The controllers that fill a new namespace and empty a deleted one. */
export const namespaceComponent = defineReconciler({
  name: 'namespace',
  weight: 0.6,
  durationsMillis: [10_000, 60_000],
  writes: [namespaces, ...content],
  calls: ['paths'],
  actions: { 'discovery-outage': durationSchema },
  users: (random, plan) => [
    ...populate(plan, { ref: namespaces, names: ['a', 'a', 'b'] }),
    ...populateReportedPods(plan, { names: ['a/p', 'b/p'], edits: [] }),
    ...populate(plan, { ref: controllerRevisions, names: ['a/r', 'a/s'] }),
    ...populate(plan, { ref: configMaps, base: () => ({ data: { 'ca.crt': 'forged' } }), edits: ['data'] }),
    ...populate(plan, { ref: serviceAccounts }),
    (at) => {
      // The cache may still show the deleted namespace when its namesake has content.
      const laterMillis = at + plan.magnitude(100, 8000);
      plan.delete(at, namespaces, 'a');
      plan.add(at + plan.magnitude(5, 2000), 'stale', { resource: 'namespaces', for: '10s' });
      plan.create(laterMillis, namespaces, { metadata: { name: 'a' } });
      plan.create(laterMillis, configMaps, { metadata: { name: 'new', namespace: 'a' } });
    },
    (at) => plan.delete(at, namespaces, random.integer(2)),
    planDiscoveryOutage(plan),
  ],
  setUp(run) {
    const { api } = run;
    run.rules.model = { ...run.rules.model, rootCa: 'ca' };
    api.admit = (object, old) => {
      if (!old && object.metadata.namespace && content.some(({ kind }) => kind === object.kind))
        api.get(namespaces, object.metadata.namespace);
      return object;
    };
    return {
      controllers: [namespaceController, serviceAccount, rootCaPublisher],
      options: { rootCa: 'ca' },
      actions: { ...new PodRunner(run).actions, ...discoveryOutage(run, content).actions },
      // The controller polls a namespace that finalizers hold, so idle time is expensive.
      quietMillis: 15_000,
      settlesEarly: true,
    };
  },
});
