# An EndpointSlice is created and deleted while the controller's watch is broken. Its tracker keeps waiting for that
# slice, so every later sync of a Service with this name fails with "EndpointSlice informer cache is out of date". The
# same happens if the deletion's event arrives before the response to the controller's write.
#
# https://github.com/kubernetes/kubernetes/pull/141593 has the variant without a relist.
name: slice-tracker-stays-stale
cluster: {servers: 1, agents: 1, control-plane: lean, timing: fast-failover}
objects:
  - &team {apiVersion: v1, kind: Namespace, metadata: {name: team}}
timeline:
  - {at: 5s, skip-events: {component: controller-manager, resource: endpointslices, for: 15s}}
  - {at: 6s, apply: &web {apiVersion: v1, kind: Service, metadata: {name: web, namespace: team}, spec: {selector: {app: web}, ports: [{port: 80}]}}}
  - {at: 8s, skip-events: {component: controller-manager, resource: services, for: 12s}}
  - {at: 9s, delete: {namespace: team}}
  - {at: 17s, apply: *team}
  - {at: 18s, apply: *web}
  - {at: 19s, apply: {apiVersion: v1, kind: Pod, metadata: {name: web, namespace: team, labels: {app: web}}, spec: {containers: [{name: main, image: web}]}}}
expect: {always: [cluster-converges]}
duration: 22s
