import { configMaps, endpointSlices, nodes, pods, services } from '../../../../src/client/resources.ts';
import { serviceLb } from '../../../../src/controllers/network/service-lb.ts';
import { fastControllerTiming } from '../../../../src/controllers/timing.ts';
import { populate } from '../objects/population.ts';
import { containers, each } from '../objects/vocabulary.ts';
import { defineReconciler } from '../reconcilers/reconciler.ts';
import { checkVirtualIps, populatePool, virtualIps } from '../stand-ins/address-pool.ts';
import {
  populateReportedNodes,
  populateReportedPods,
  populateSlices,
} from '../stand-ins/reported-objects.ts';
import { positiveSchema } from '../value-schemas.ts';

const resyncMillis = 30_000;
const values = {
  ...each('port hostPort nodePort healthCheckNodePort', [80, 81, 82]),
  ...each('address hostIP', ['192.0.2.3', 'fd00::1', '127.0.0.1', 'a']),
  ...each('loadBalancerIP externalIPs', virtualIps),
  'addresses.type': ['InternalIP', 'ExternalIP', 'Hostname'],
  labels: [{ 'node.kubernetes.io/exclude-from-external-load-balancers': '' }, { tier: 'a' }, { tier: 'b' }],
};

export const serviceLbComponent = defineReconciler({
  name: 'service-lb',
  weight: 1.5,
  // A run must end before the periodic resync hides a missed event.
  twoInstancesShare: 0,
  durationsMillis: [5000, 15_000],
  writes: [services],
  reads: [nodes, pods, endpointSlices, configMaps],
  calls: ['reserved-ports'],
  actions: { 'reserve-port': { ...positiveSchema, maximum: 65_535 }, 'virtual-ips': { const: true } },
  users(random, plan) {
    const port = () => random.pick([80, 81, 82]);
    const hasVirtualIps = random.chance(0.6);
    if (hasVirtualIps) plan.add(0, 'virtual-ips', true);
    // The nodes of a local cluster, whose supervisor relays a load balancer to its node ports.
    const hasRelays = !hasVirtualIps && random.chance(0.3);
    const base = () => ({
      spec: {
        type: 'LoadBalancer',
        ports: [
          { name: 'http', port: port(), ...(hasRelays && { nodePort: 30_000 + random.integer(1000) }) },
        ],
        externalTrafficPolicy: random.pick(['Cluster', 'Local']),
        loadBalancerIP: random.chance(hasVirtualIps ? 0.4 : 0.05) ? random.pick(virtualIps) : null,
      },
    });
    const focus = ['spec', 'spec', 'spec.ports', 'spec.type', 'status.loadBalancer.ingress.ip'];
    const spec = () => ({
      containers: [{ ...containers[0], ports: [{ containerPort: 80, hostPort: port() }] }],
    });
    if (random.chance(0.15)) plan.add(plan.time(), 'reserve-port', port());
    return [
      ...populate(plan, {
        ref: services,
        names: ['a', 'b', 'c', 'other/d'],
        base,
        focus,
        values,
        edits: ['spec', 'spec.loadBalancerIP'],
      }),
      ...(hasVirtualIps ? populatePool(plan) : []),
      ...populateReportedNodes(plan, values, hasRelays ? ['127.0.0.1'] : []),
      ...populateReportedPods(plan, { names: ['p'], focus: ['spec.containers.ports'], values }, spec),
      ...populateSlices(plan, ['10.42.0.1']),
    ];
  },
  setUp(run) {
    const reserved = new Map<string, string>();
    run.rules.model = { ...run.rules.model, reservedPorts: reserved };
    const request = { target: 'reserved-ports', verb: 'get', key: '', isWrite: false };
    const reservedPorts = () => run.calls.send(run.instances.at(-1)!, request, () => new Map(reserved));
    const hosts = run.scenario.timeline.some((step) => 'virtual-ips' in step) && checkVirtualIps(run);
    return {
      controllers: [serviceLb],
      options: {
        timing: fastControllerTiming,
        serviceLb: { reservedPorts, ...(hosts && { virtualIpHosts: () => hosts }) },
      },
      actions: {
        // The servers have their virtual IP from the start.
        'virtual-ips'() {},
        'reserve-port'(port: number) {
          reserved.set(`${port}/TCP`, 'a server');
          run.rules.excuseUntil(run.world.now + resyncMillis);
        },
      },
      settleMillis: () => 10_000 + reserved.size * resyncMillis,
      quietMillis: resyncMillis,
    };
  },
});
