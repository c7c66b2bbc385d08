/**
 * Gives the containers of a real run the simulator's default behaviour (docs/reference/behaviours.md), because test hosts
 * have no registry. An admission policy replaces their image and command with a small program on the node's own files.
 *
 * Invariants:
 * - Only pods are changed, so a workload's template, and every step that changes it, stays as the scenario wrote it.
 * - A container with the image `host` is never changed.
 */

import { setTimeout as sleep } from 'node:timers/promises';

import { ApiError } from '../../../src/api/meta/status.ts';
import type { ApiClient } from '../../../src/client/api-client.ts';
import { pods } from '../../../src/client/resources.ts';
import type { Service } from '../../../src/api/types/service.ts';
import { isService } from '../../checks/availability/service-workload.ts';
import { probeKinds } from '../../cluster/containers/behaviour.ts';
import { targetPorts } from '../../cluster/containers/pod-ports.ts';
import { ScenarioError } from '../../cluster/input/scenario-error.ts';
import type { Manifest } from '../../manifests/manifest.ts';

const group = 'admissionregistration.k8s.io';
const name = 'drydock-stand-ins';
/** A server applies a policy once its informer has seen it, which takes milliseconds on an idle machine. */
const activationMillisMax = 30_000;
const pollMillis = 50;
/** The image `host` lacks the node's /tmp and its other file systems, where Node.js may be installed. */
const nodePath = '/drydock-node';

/** Its arguments are `serve` or `exit`, and its ports. A sibling may have taken a port that both use in a probe. */
const program = `
const [, kind, ...ports] = process.argv;
process.on('SIGTERM', () => process.exit(0));
for (const port of new Set(ports))
  require('node:http').createServer((request, response) => response.end('ok')).listen(Number(port))
    .on('error', (error) => { if (error.code !== 'EADDRINUSE') throw error; });
if (kind === 'exit') setTimeout(() => process.exit(0), 500);
else setInterval(() => {}, 1e9);`;

const probes = probeKinds.map((kind) => `${kind}Probe`);
const handlers = [...probes, 'lifecycle.?postStart', 'lifecycle.?preStop'];

/** The CEL expressions below describe the container `c`, which has the index `i` in its list. */
const declaredPorts =
  'c.?ports.orValue([]).filter(p, p.?protocol.orValue("TCP") == "TCP").map(p, string(p.containerPort))';
const handlerPorts = `[${handlers
  .flatMap((handler) =>
    ['httpGet', 'tcpSocket'].map((type) => `string(c.?${handler}.?${type}.?port.orValue(""))`),
  )
  .join(', ')}].filter(port, port.matches("^[0-9]+$"))`;

/** Returns the CEL expression of the JSON patch for one list of containers. `exits` and `morePorts` are expressions. */
function patchOf(list: string, exits: string, morePorts: string): string {
  const at = (field: string): string => `path: "/spec/${list}/" + string(i) + "/${field}"`;
  const set = (field: string, value: string): string => `JSONPatch{op: "add", ${at(field)}, value: ${value}}`;
  const mount = `{"name": "${name}", "mountPath": "${nodePath}"}`;
  const changes = [
    set('image', '"host"'),
    set('command', JSON.stringify([nodePath, '-e', program])),
    set('args', `[${exits} ? "exit" : "serve"] + ${declaredPorts} + ${handlerPorts} + ${morePorts}`),
    set('workingDir', '"/"'),
    `has(c.volumeMounts) ? ${set('volumeMounts/-', mount)} : ${set('volumeMounts', `[${mount}]`)}`,
  ];
  // The program serves only plain HTTP, and the image's own programs are missing.
  const passing = probes.map((probe) => {
    const removals = ['grpc', 'httpGet'].map(
      (type) => `(has(c.${probe}.${type}) ? [JSONPatch{op: "remove", ${at(`${probe}/${type}`)}}] : [])`,
    );
    return `(!has(c.${probe}) || has(c.${probe}.tcpSocket) || has(c.${probe}.httpGet) && c.${probe}.httpGet.?scheme.orValue("") != "HTTPS" ? [] :
      ${removals.join(' + ')} + [${set(`${probe}/exec`, '{"command": ["true"]}')}])`;
  });
  return `object.spec.?${list}.orValue([]).transformList(i, c, c.image != "host", [${changes.join(', ')}] + ${passing.join(' + ')}).flatten()`;
}

function policySpecOf(servicePorts: readonly number[]): object {
  const isFinite = 'object.spec.?restartPolicy.orValue("Always") != "Always"';
  const isOfJob = 'object.metadata.?ownerReferences.orValue([]).exists(owner, owner.kind == "Job")';
  const isPlain = ['ports', ...probes].map((field) => `!has(c.${field})`).join(' && ');
  const undeclared = `${JSON.stringify(servicePorts.map(String))}.filter(port, !object.spec.containers.exists(c, port in ${declaredPorts}))`;
  const volume = `{"name": dyn("${name}"), "hostPath": dyn({"path": ${JSON.stringify(process.execPath)}})}`;
  const expressions = [
    `[JSONPatch{op: "add", path: has(object.spec.volumes) ? "/spec/volumes/-" : "/spec/volumes", value: has(object.spec.volumes) ? dyn(${volume}) : dyn([${volume}])}]`,
    patchOf('initContainers', '!has(c.restartPolicy)', '[]'),
    patchOf('containers', `(${isOfJob} || ${isFinite} && ${isPlain})`, `(i == 0 ? ${undeclared} : [])`),
  ];
  const hasImage =
    '(object.spec.containers + object.spec.?initContainers.orValue([])).exists(c, c.image != "host")';
  return {
    matchConstraints: {
      resourceRules: [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] }],
    },
    matchConditions: [{ name: 'has-image', expression: hasImage }],
    reinvocationPolicy: 'Never',
    mutations: expressions.map((expression) => ({ patchType: 'JSONPatch', jsonPatch: { expression } })),
  };
}

/** Creates the policy, and resolves when the server of every client applies it. @throws ScenarioError */
export async function installStandIns(
  clients: readonly ApiClient[],
  manifests: readonly Manifest[],
): Promise<void> {
  const services = manifests.map(({ object }) => object).filter(isService);
  const create = (kind: string, resource: string, spec: object): Promise<unknown> => {
    const object = { apiVersion: `${group}/v1`, kind, metadata: { name }, spec };
    return clients[0]!.resource({ group, version: 'v1', resource, kind, namespaced: false }).create(object);
  };
  const ports = services.flatMap((service) => targetPorts(service as Service));
  await create('MutatingAdmissionPolicy', 'mutatingadmissionpolicies', policySpecOf(ports));
  await create('MutatingAdmissionPolicyBinding', 'mutatingadmissionpolicybindings', { policyName: name });
  const until = performance.now() + activationMillisMax;
  for (const client of clients) {
    for (let problem; (problem = await findProblem(client)) !== undefined; await sleep(pollMillis))
      if (performance.now() > until)
        throw new ScenarioError(`failed to replace the images of pods: ${problem}`);
  }
}

async function findProblem(client: ApiClient): Promise<string | undefined> {
  const metadata = { name, namespace: 'default' };
  const spec = { containers: [{ name, image: name }] };
  try {
    // An apply is the client's only way to create an object in a dry run.
    const options = { type: 'apply', namespace: 'default', fieldManager: name, dryRun: 'All' } as const;
    const pod = await client
      .resource(pods)
      .patch(name, { apiVersion: 'v1', kind: 'Pod', metadata, spec }, options);
    return pod.spec.containers[0]!.image === 'host' ? undefined : 'a server does not apply the policy';
  } catch (error) {
    // A new cluster has no service account yet.
    if (!(error instanceof ApiError)) throw error;
    return error.message;
  }
}
