import { expect, it } from 'vitest';

import { adaptPod } from '../../../sim/cluster/containers/adapt-pod.ts';
import { checkRuntimeFeatures } from '../../../src/kubelet/container/features.ts';
import { containerSecurityOf } from '../../../src/kubelet/container/security.ts';
import { nodeFeatures } from '../../../src/kubelet/node/status.ts';
import { checkSysctls, parseSysctlPattern } from '../../../src/kubelet/pod/sysctls.ts';
import { UserNamespaces } from '../../../src/kubelet/pod/user-namespaces.ts';
import { appArmorProfileName } from '../../../src/kubelet/runtime/apparmor.ts';
import { withDeclaredVolumes } from '../../../src/kubelet/runtime/oci/declared-volumes.ts';
import { podOf } from '../objects.ts';

const handlers = [{ name: '', features: { recursiveReadOnlyMounts: true, userNamespaces: true } }];
const features = { handlers, supplementalGroupsPolicy: true, appArmor: true, seLinux: false };
const profile = (type: string, localhostProfile?: string) => ({
  securityContext: { appArmorProfile: { type, localhostProfile } },
});
const annotated = (value: string) => ({
  annotations: { 'container.apparmor.security.beta.kubernetes.io/main': value },
});

it.each([
  ['drydock-default', {}],
  [undefined, { container: { securityContext: { privileged: true } } }],
  [undefined, { spec: profile('Unconfined') }],
  [undefined, { metadata: annotated('unconfined') }],
  ['pod', { spec: profile('Localhost', 'pod') }],
  ['old', { metadata: annotated('localhost/old'), spec: profile('Unconfined') }],
  ['drydock-default', { container: profile('RuntimeDefault'), spec: profile('Unconfined') }],
])('selects the AppArmor profile %s for %j', (name, parts) => {
  const pod = podOf(parts);
  expect(appArmorProfileName(containerSecurityOf(pod, pod.spec.containers[0]).value)).toBe(name);
});

it.each([
  ['profile mine', { metadata: annotated('localhost/mine') }],
  ['profile mine', { spec: profile('Localhost', 'mine') }],
  ['profile RuntimeDefault', { spec: profile('RuntimeDefault') }],
  ['profile RuntimeDefault', { metadata: annotated('runtime/default') }],
  ['policy Strict', { spec: { securityContext: { supplementalGroupsPolicy: 'Strict' } } }],
  ['recursiveReadOnly', { container: { volumeMounts: [{ name: 'v', recursiveReadOnly: 'Enabled' }] } }],
])('rejects %s only on a real node that lacks it', (text, parts) => {
  const check = (pod, has?) => checkRuntimeFeatures(pod, pod.spec.containers[0], has, undefined);
  expect(check(podOf(parts))).toContain(text);
  expect(check(podOf(parts), features)).toBeUndefined();
  expect(check(adaptPod(podOf(parts), (container) => container))).toBeUndefined();
});

it('limits the VOLUME paths of an image', () => {
  const paths = Array.from({ length: 257 }, (_, i) => `/data${i}`);
  expect(withDeclaredVolumes({ volumes: [] }, paths.slice(1)).volumes).toHaveLength(256);
  expect(() => withDeclaredVolumes({ volumes: [] }, paths)).toThrow('at most 256');
});

it('withdraws the features of an earlier runtime', () => {
  expect(nodeFeatures(undefined, nodeFeatures(features, {}))).toEqual({
    runtimeHandlers: [],
    features: { supplementalGroupsPolicy: false },
  });
});

it('gives no two pods the same IDs, also across restarts', async () => {
  const sandboxes = [];
  const runtime = {
    listPodSandbox: async () => [...sandboxes],
    runPodSandbox: async (config) => sandboxes.push({ config }),
  };
  for (const users of [new UserNamespaces(runtime, features), new UserNamespaces(runtime, features)])
    await Promise.all([1, 2].map(() => users.runPodSandbox({ uid: 'same-hash' })));
  expect(new Set(sandboxes.map(({ config }) => Math.floor(config.firstHostId / 65_536))).size).toBe(4);
});

it('allows only the listed sysctls, and none of the host', () => {
  expect(
    ['*', 'kernel.*', 'kernel.s*', 'vm.swappiness', 'net.*.x', 'net.', ''].filter(parseSysctlPattern),
  ).toEqual([]);
  const allowed = ['kernel.msg*', 'net/core/somaxconn'].map(parseSysctlPattern);
  const check = (name: string, spec = {}) =>
    checkSysctls({ ...spec, securityContext: { sysctls: [{ name }] } }, allowed)?.message;
  expect([check('kernel.msgmax'), check('net.core.somaxconn')]).toEqual([undefined, undefined]);
  expect(check('net.core.somaxconn2')).toContain('not allowlisted');
  expect(check('net.core.somaxconn', { hostNetwork: true })).toContain('host Net');
  expect(check('kernel.msgmax', { hostIPC: true })).toContain('host IPC');
});
