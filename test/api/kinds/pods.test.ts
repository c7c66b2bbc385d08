import { describe, expect, it } from 'vitest';

import { pods } from '../../../src/api/kinds/pods.ts';
import { KindTester } from './kind-tester.ts';
import type { Change } from './kind-tester.ts';

const pod = new KindTester(pods, { spec: { containers: [{ name: 'c', image: 'app:1' }] } });

/** `container` and `spec` build a change to the pod's only container and to its spec, respectively. */
const container = (parts: object): Change =>
  Object.fromEntries(Object.entries(parts).map(([field, value]) => [`spec.containers.0.${field}`, value]));
const spec = (parts: object): Change =>
  Object.fromEntries(Object.entries(parts).map(([field, value]) => [`spec.${field}`, value]));

const label = "a lowercase RFC 1123 label must consist of lower case alphanumeric characters or '-'";

/**
 * Registers one test per case. A case is a change to a valid pod, followed by the prefix of each expected
 * error.
 */
function rejects(cases: readonly [Change, ...string[]][]): void {
  it.each(cases)('%j', (change, ...expected) => {
    const errors = pod.createErrors(change);
    expect(errors.map((error, index) => error.slice(0, expected[index]?.length))).toEqual(expected);
  });
}

describe('the AppArmor annotation', () => {
  const unconfined = { securityContext: { appArmorProfile: { type: 'Unconfined' } } };
  it.each([
    ['runtime/default', {}, { type: 'RuntimeDefault' }],
    ['localhost/a', spec(unconfined), { type: 'Localhost', localhostProfile: 'a' }],
    ['unconfined', {}, { type: 'Unconfined' }],
    ['unconfined', spec(unconfined), undefined],
    ['runtime/default', container(unconfined), { type: 'Unconfined' }],
    ['localhost/ a', {}, undefined],
    ['', {}, undefined],
  ])('"%s" with %j gives the container the profile %j', (value, change, profile) => {
    const annotations = { 'container.apparmor.security.beta.kubernetes.io/c': value };
    const [made] = pod.make({ 'metadata.annotations': annotations, ...change }).spec.containers;
    expect(made.securityContext?.appArmorProfile).toEqual(profile);
  });
});

describe('containers', () => {
  rejects([
    [spec({ containers: [] }), 'spec.containers: Required value'],
    [
      container({ name: 'A', image: undefined, imagePullPolicy: 'Maybe' }),
      `spec.containers[0].name: Invalid value: "A": ${label}`,
      'spec.containers[0].image: Required value',
      'spec.containers[0].imagePullPolicy: Unsupported value: "Maybe": supported values: "Always", "IfNotPresent", "Never"',
    ],
    [
      container({ image: ' app' }),
      'spec.containers[0].image: Invalid value: " app": must not have leading or trailing whitespace',
    ],
    [
      spec({ initContainers: [{ name: 'c', image: 'i', lifecycle: {} }] }),
      'spec.initContainers[0].name: Duplicate value: "c"',
      'spec.initContainers[0].lifecycle: Forbidden: may not be set for init containers without restartPolicy=Always',
    ],
    [
      container({ ports: [{ containerPort: 0 }, { containerPort: 80, name: 'Web_1', protocol: 'X' }] }),
      'spec.containers[0].ports[0].containerPort: Required value',
      'spec.containers[0].ports[1].name: Invalid value: "Web_1": must contain only alpha-numeric characters (a-z, 0-9), and hyphens (-)',
      'spec.containers[0].ports[1].protocol: Unsupported value: "X": supported values: "SCTP", "TCP", "UDP"',
    ],
    [
      container({
        env: [
          { name: '' },
          { name: 'A', value: 'a', valueFrom: { fieldRef: { fieldPath: 'metadata.name' } } },
          { name: 'B', valueFrom: { fieldRef: { fieldPath: 'spec.x' } } },
        ],
      }),
      'spec.containers[0].env[0].name: Required value',
      'spec.containers[0].env[1].valueFrom: Invalid value: "": may not be specified when `value` is not empty',
      'spec.containers[0].env[2].valueFrom.fieldRef.fieldPath: Invalid value: "spec.x": error converting fieldPath: field label not supported: spec.x',
    ],
    [
      container({
        volumeMounts: [
          { name: 'v', mountPath: '/a' },
          { name: '', mountPath: '' },
        ],
      }),
      'spec.containers[0].volumeMounts[0].name: Not found: "v"',
      'spec.containers[0].volumeMounts[1].name: Required value',
      'spec.containers[0].volumeMounts[1].name: Not found: ""',
      'spec.containers[0].volumeMounts[1].mountPath: Required value',
    ],
    [
      container({ resources: { requests: { cpu: '2', gpu: '1' }, limits: { cpu: '1' } } }),
      'spec.containers[0].resources.requests: Invalid value: "2": must be less than or equal to cpu limit of 1',
      'spec.containers[0].resources.requests[gpu]: Invalid value: "gpu": must be a standard resource type or fully qualified',
      'spec.containers[0].resources.requests[gpu]: Invalid value: "gpu": must be a standard resource for containers',
    ],
  ]);
});

describe('probes and hooks', () => {
  rejects([
    [
      container({ livenessProbe: {} }),
      'spec.containers[0].livenessProbe: Required value: must specify a handler type',
    ],
    [
      container({ livenessProbe: { tcpSocket: { port: 'Web' }, successThreshold: 2, periodSeconds: -1 } }),
      'spec.containers[0].livenessProbe.tcpSocket.port: Invalid value: "Web": must contain only',
      'spec.containers[0].livenessProbe.periodSeconds: Invalid value: -1: must be greater than or equal to 0',
      'spec.containers[0].livenessProbe.successThreshold: Invalid value: 2: must be 1',
    ],
    [
      container({ lifecycle: { preStop: { exec: {}, sleep: { seconds: 3 } } } }),
      'spec.containers[0].lifecycle.preStop.exec.command: Required value',
      'spec.containers[0].lifecycle.preStop.sleep: Forbidden: may not specify more than 1 handler type',
    ],
    [
      container({ lifecycle: { preStop: { sleep: { seconds: 31 } } } }),
      'spec.containers[0].lifecycle.preStop.sleep: Invalid value: 31: must be non-negative and less than terminationGracePeriodSeconds (30)',
    ],
  ]);
});

describe('volumes', () => {
  rejects([
    [spec({ volumes: [{ name: 'v' }] })],
    [
      spec({
        volumes: [
          { name: 'v', emptyDir: {}, hostPath: { path: '/a/../b' } },
          { name: 'w', emptyDir: {} },
          { name: 'w', emptyDir: {} },
        ],
      }),
      'spec.volumes[0].hostPath: Forbidden: may not specify more than 1 volume type',
      'spec.volumes[2].name: Duplicate value: "w"',
    ],
    [
      spec({ volumes: [{ name: 'v', configMap: { items: [{ key: '', path: '/x' }] } }] }),
      'spec.volumes[0].configMap.name: Required value',
      'spec.volumes[0].configMap.items[0].key: Required value',
      'spec.volumes[0].configMap.items[0].path: Invalid value: "/x": must be a relative path',
    ],
    [
      spec({ volumes: [{ name: 'v', persistentVolumeClaim: {} }] }),
      'spec.volumes[0].persistentVolumeClaim.claimName: Required value',
    ],
  ]);
});

describe('pod-level fields', () => {
  rejects([
    [
      spec({ restartPolicy: 'X', dnsPolicy: 'None' }),
      'spec.restartPolicy: Unsupported value: "X": supported values: "Always", "OnFailure", "Never"',
      'spec.dnsConfig: Required value: must provide `dnsConfig` when `dnsPolicy` is None',
    ],
    [
      spec({
        tolerations: [
          { key: '', operator: 'Equal' },
          { operator: 'Exists', value: 'a' },
        ],
      }),
      'spec.tolerations[0].operator: Invalid value: "Equal": operator must be Exists when `key` is empty',
      'spec.tolerations[1].operator: Invalid value: "a": value must be empty when `operator` is \'Exists\'',
    ],
    [
      spec({ topologySpreadConstraints: [{ maxSkew: 0, topologyKey: '', whenUnsatisfiable: 'X' }] }),
      'spec.topologySpreadConstraints[0].maxSkew: Invalid value: 0: must be greater than zero',
      'spec.topologySpreadConstraints[0].topologyKey: Required value: can not be empty',
      'spec.topologySpreadConstraints[0].whenUnsatisfiable: Unsupported value: "X": supported values: "DoNotSchedule", "ScheduleAnyway"',
    ],
    [
      spec({ activeDeadlineSeconds: 0 }),
      'spec.activeDeadlineSeconds: Invalid value: 0: must be between 1 and 2147483647, inclusive',
    ],
    [
      spec({ nodeName: 'n', schedulingGates: [{ name: 'example.com/a' }] }),
      'spec.nodeName: Forbidden: cannot be set until all schedulingGates have been cleared',
    ],
  ]);
});

describe('pod updates', () => {
  const fixed =
    'spec: Forbidden: pod updates may not change fields other than `spec.containers[*].image`,`spec.initContainers[*].image`,`spec.activeDeadlineSeconds`,`spec.tolerations` (only additions to existing tolerations),`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if it was previously negative)';
  it.each<[Change, Change, ...string[]]>([
    [container({ image: 'app:2' }), {}],
    [spec({ tolerations: [{ operator: 'Exists' }] }), {}],
    [spec({ activeDeadlineSeconds: 5 }), spec({ activeDeadlineSeconds: 9 })],
    [
      spec({ activeDeadlineSeconds: 9 }),
      spec({ activeDeadlineSeconds: 5 }),
      'spec.activeDeadlineSeconds: Invalid value: 9: must be less than or equal to previous value',
    ],
    [container({ command: ['a'] }), {}, fixed],
    [spec({ nodeSelector: { a: 'b' } }), spec({ schedulingGates: [{ name: 'a' }] })],
    [spec({ nodeSelector: { a: 'b' } }), {}, fixed],
  ])('%j applied to %j', (change, before, ...expected) => {
    expect(pod.updateErrors(change, before).map((error) => error.split('\n')[0])).toEqual(expected);
  });
});

describe('pod warnings', () => {
  it.each<[Change, ...string[]]>([
    [{}],
    [
      { 'metadata.name': 'a.b' },
      "metadata.name: this is used in the Pod's hostname, which can result in surprising behavior; a DNS label is recommended: [must not contain dots]",
    ],
    [
      container({
        env: [
          { name: 'A', value: '1' },
          { name: 'A', value: '2' },
        ],
      }),
      'spec.containers[0].env[1]: hides previous definition of "A", which may be dropped when using apply',
    ],
    [
      container({ resources: { limits: { memory: '100m' } } }),
      'spec.containers[0].resources.limits[memory]: fractional byte value "100m" is invalid, must be an integer',
      'spec.containers[0].resources.requests[memory]: fractional byte value "100m" is invalid, must be an integer',
    ],
  ])('%j', (change, ...expected) => {
    expect(pod.warnings(change)).toEqual(expected);
  });
});
