import { endpoints, endpointSlices, nodes, pods, services } from '../../../../src/client/resources.ts';
import { endpoints as endpointsController } from '../../../../src/controllers/network/endpoints.ts';
import { endpointSliceMirroring } from '../../../../src/controllers/network/endpointslice-mirroring.ts';
import { endpointSlice } from '../../../../src/controllers/network/endpointslice.ts';
import { populate } from '../objects/population.ts';
import { containers, each } from '../objects/vocabulary.ts';
import { defineReconciler } from '../reconcilers/reconciler.ts';
import { populateReportedNodes, populateReportedPods } from '../stand-ins/reported-objects.ts';

const values = {
  ...each('hostname subdomain', ['a']),
  'Service.metadata.annotations': [{ 'service.kubernetes.io/topology-mode': 'Auto' }],
  'Endpoints.metadata.labels': [{ 'endpointslice.kubernetes.io/skip-mirror': 'true' }, { tier: 'a' }],
  ip: ['192.0.2.1', '192.0.2.2', '192.0.2.3', 'fd00::1'],
};
const focus = ['spec.ports', 'spec.selector', 'spec', 'spec', 'spec.trafficDistribution', 'metadata'];

/** The controllers of Endpoints and EndpointSlices. */
export const endpointsComponent = defineReconciler({
  name: 'endpoints',
  weight: 1.2,
  writes: [endpointSlices, endpoints],
  reads: [pods, services, nodes],
  users(random, plan) {
    const [names, isManual] = [['a', 'b'], random.chance(0.25)];
    const base = () => ({
      spec: {
        selector: random.chance(isManual ? 0.8 : 0.05) ? null : { app: 'web' },
        ports: [{ name: 'http', port: 80, targetPort: random.pick([80, 'http']) }],
      },
    });
    const spec = () => ({
      containers: [{ ...containers[0], ports: [{ name: 'http', containerPort: random.pick([81, 82]) }] }],
    });
    const podFocus = [
      'spec.containers.ports',
      'spec.initContainers.ports',
      'spec.hostname',
      'spec.subdomain',
    ];
    const unlabeled = { metadata: { labels: null } };
    return [
      ...populate(plan, { ref: services, names, base, focus, values, edits: ['spec'] }),
      ...populate(plan, { ref: endpoints, names: isManual ? names : [], values }),
      ...(isManual ? [] : populateReportedPods(plan, { focus: podFocus, values }, spec)),
      ...(random.chance(0.4) ? populateReportedNodes(plan) : []),
      ...populate(plan, { ref: endpointSlices }),
      (at) => plan.patch(at, endpointSlices, random.integer(6), random.pick([{ endpoints: [] }, unlabeled])),
      (at) => plan.patch(at, endpoints, random.integer(6), random.pick([{ subsets: null }, unlabeled])),
    ];
  },
  setUp: () => ({ controllers: [endpointsController, endpointSlice, endpointSliceMirroring] }),
});
