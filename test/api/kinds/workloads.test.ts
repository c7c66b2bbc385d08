import { describe, expect, it } from 'vitest';

import { controllerRevisions } from '../../../src/api/kinds/controllerrevisions.ts';
import { daemonSets } from '../../../src/api/kinds/daemonsets.ts';
import { deployments } from '../../../src/api/kinds/deployments.ts';
import { podTemplates } from '../../../src/api/kinds/podtemplates.ts';
import { replicaSets } from '../../../src/api/kinds/replicasets.ts';
import { statefulSets } from '../../../src/api/kinds/statefulsets.ts';
import type { Resource } from '../../../src/api/meta/resource.ts';
import { KindTester } from './kind-tester.ts';
import type { Change } from './kind-tester.ts';

const labels = { app: 'x' };
const template = { metadata: { labels }, spec: { containers: [{ name: 'c', image: 'app:1' }] } };
const testerFor = (resource: Resource): KindTester =>
  new KindTester(resource, { spec: { selector: { matchLabels: labels }, template } });
const testers = {
  deployment: testerFor(deployments),
  replicaSet: testerFor(replicaSets),
  statefulSet: testerFor(statefulSets),
  daemonSet: testerFor(daemonSets),
  revision: new KindTester(controllerRevisions, { revision: 1, data: {} }),
  template: new KindTester(podTemplates, { template }),
};
type Name = keyof typeof testers;

const unselected =
  'spec.template.metadata.labels: Invalid value: {"app":"x"}: `selector` does not match template `labels`';

describe('workload creation', () => {
  it.each<[Name, Change, ...string[]]>([
    ['deployment', {}],
    [
      'deployment',
      { 'spec.strategy': { type: 'RollingUpdate', rollingUpdate: { maxSurge: 0, maxUnavailable: '0%' } } },
      'spec.strategy.rollingUpdate.maxUnavailable: Invalid value: "0%": may not be 0 when `maxSurge` is 0',
    ],
    [
      'deployment',
      { 'spec.strategy': { type: 'Recreate', rollingUpdate: {} } },
      "spec.strategy.rollingUpdate: Forbidden: may not be specified when strategy `type` is 'Recreate'",
    ],
    [
      'deployment',
      { 'spec.minReadySeconds': 600 },
      'spec.progressDeadlineSeconds: Invalid value: 600: must be greater than minReadySeconds',
    ],
    ['replicaSet', { 'spec.selector': { matchLabels: { a: 'b' } } }, unselected],
    ['replicaSet', { 'spec.selector': undefined }, 'spec.selector: Required value', unselected],
    [
      'replicaSet',
      { 'spec.template.spec.restartPolicy': 'Never' },
      'spec.template.spec.restartPolicy: Unsupported value: "Never": supported values: "Always"',
    ],
    [
      'statefulSet',
      { 'spec.podManagementPolicy': 'X', 'spec.persistentVolumeClaimRetentionPolicy': { whenDeleted: 'X' } },
      "spec.podManagementPolicy: Invalid value: \"X\": must be 'OrderedReady' or 'Parallel'",
      'spec.persistentVolumeClaimRetentionPolicy.whenDeleted: Unsupported value: "X": supported values: "Retain", "Delete"',
    ],
    [
      'daemonSet',
      { 'spec.updateStrategy': { type: 'RollingUpdate', rollingUpdate: { maxSurge: 1, maxUnavailable: 1 } } },
      'spec.updateStrategy.rollingUpdate.maxSurge: Invalid value: 1: may not be set when maxUnavailable is non-zero',
    ],
    [
      'revision',
      { revision: -1, data: undefined },
      'revision: Invalid value: -1: must be greater than or equal to 0',
      'data: Required value: data is mandatory',
    ],
    ['template', { 'template.spec.containers': [] }, 'template.spec.containers: Required value'],
  ])('%s %j', (name, change, ...expected) => {
    expect(testers[name].createErrors(change)).toEqual(expected);
  });
});

describe('workload updates', () => {
  it.each<[Name, Change, ...string[]]>([
    ['deployment', { 'spec.replicas': 3 }],
    [
      'deployment',
      { 'spec.selector.matchLabels.app': 'y', 'spec.template.metadata.labels.app': 'y' },
      'spec.selector: Invalid value: {"matchLabels":{"app":"y"}}: field is immutable',
    ],
    [
      'statefulSet',
      { 'spec.serviceName': 's' },
      "spec: Forbidden: updates to statefulset spec for fields other than 'replicas', 'ordinals', 'template', 'updateStrategy', 'revisionHistoryLimit', 'persistentVolumeClaimRetentionPolicy' and 'minReadySeconds' are forbidden",
    ],
    ['revision', { data: { a: 1 } }, 'data: Invalid value: {"a":1}: field is immutable'],
  ])('%s %j', (name, change, ...expected) => {
    expect(testers[name].updateErrors(change)).toEqual(expected);
  });
});

describe('workload status updates', () => {
  it.each<[Name, Change, ...string[]]>([
    ['deployment', { 'status.replicas': 2, 'status.readyReplicas': 2, 'status.availableReplicas': 1 }],
    [
      'replicaSet',
      { 'status.replicas': 1, 'status.readyReplicas': 2 },
      'status.readyReplicas: Invalid value: 2: cannot be greater than status.replicas',
    ],
    [
      'daemonSet',
      { 'status.numberReady': -1 },
      'status.numberReady: Invalid value: -1: must be greater than or equal to 0',
    ],
  ])('%s %j', (name, change, ...expected) => {
    expect(testers[name].statusErrors(change)).toEqual(expected);
  });
});

describe('rows', () => {
  it.each<[Name, Change, unknown[]]>([
    ['deployment', { 'status.readyReplicas': 1 }, ['x', '1/1', 0, 0, '60s', 'c', 'app:1', 'app=x']],
    ['statefulSet', {}, ['x', '0/1', '60s', 'c', 'app:1']],
    ['template', {}, ['x', 'c', 'app:1', 'app=x']],
  ])('%s %j', (name, change, cells) => {
    expect(testers[name].cells(change, Date.parse('2026-01-01T00:01:00Z'))).toEqual(cells);
  });
});
