/** Validates the objects and changes of a test, and performs them as the cluster's administrator. */

import { listOf, mapOf } from '../../../src/api/formats/json.ts';
import type { YamlPath } from '../../../src/api/yaml/node.ts';
import { err, ok, type Result } from '../../../src/base/result.ts';
import { UserError } from '../../../src/base/user-error.ts';
import type { OperatorContext, PortableAction } from '../actions/action.ts';
import { apply } from '../actions/apply.ts';
import { deleteAction } from '../actions/delete.ts';
import { patch } from '../actions/patch.ts';
import { scale } from '../actions/scale.ts';
import { RandomStreams } from '../../engine/core/random-streams.ts';
import type { Manifest } from '../../manifests/manifest.ts';
import { ObjectCatalog } from '../../manifests/object-catalog.ts';
import { podTemplateOf } from '../../manifests/pod-templates.ts';
import { applyManifests } from '../../cluster/admin/apply-manifests.ts';
import type { Operator } from '../../cluster/admin/requests.ts';
import { Task } from '../../cluster/admin/task.ts';
import { scopeOf, type ScenarioScope } from '../../cluster/input/scenario-scope.ts';
import type { Change, ControllerTest, Operation } from './controller-test.ts';
import type { TestCluster } from './executor.ts';

/** The actions that a change can use. They need no more of their context than an Operator has. */
export const changeActions: readonly PortableAction<unknown>[] = [apply, patch, scale, deleteAction];

export interface PreparedOperation {
  readonly action: PortableAction<unknown>;
  readonly value: unknown;
}

export type PreparedChange = readonly PreparedOperation[];

export interface PreparedTest {
  /** The objects to install, without the controller's own workload. */
  readonly manifests: readonly Manifest[];
  readonly changes: readonly PreparedChange[];
}

const operationMillisMax = 120_000;

/** `operation` must be schema-valid. An error continues a sentence whose subject is the operation. */
export function prepareOperation(
  operation: Operation,
  scope: ScenarioScope,
  locate: (path: YamlPath) => string,
): Result<PreparedOperation, string> {
  const action = changeActions.find(({ name }) => name in operation)!;
  const value = action.prepare!(operation[action.name], scope, locate);
  return value.ok ? ok({ action, value: value.value }) : value;
}

export function prepareChanges(
  changes: readonly Change[],
  scope: ScenarioScope,
): Result<readonly PreparedChange[], string> {
  const prepared: PreparedOperation[][] = [];
  for (const [i, change] of changes.entries()) {
    prepared.push([]);
    for (const operation of change) {
      const result = prepareOperation(operation, scope, () => `change ${i + 1}`);
      if (!result.ok) return err(`has a change (number ${i + 1}) that ${result.error}`);
      prepared[i]!.push(result.value);
    }
  }
  return ok(prepared);
}

/** For an executor that runs the controller outside the cluster. @throws UserError */
export function prepareTest({ objects, changes, controller }: ControllerTest): PreparedTest {
  const catalog = new ObjectCatalog({ readFile: () => '', directory: '' }, { hasControllers: true });
  const added = catalog.add(objects.map((item) => ({ item, locate: () => 'the manifests' })));
  if (!added.ok) throw new UserError(added.error[0]!.text, { exitCode: 2 });
  const prepared = prepareChanges(changes, changeScope(catalog));
  if (!prepared.ok) throw new UserError(`the test ${prepared.error}`, { exitCode: 2 });
  const runsController = (manifest: Manifest): boolean =>
    controller.image !== undefined &&
    listOf(mapOf(podTemplateOf(manifest)?.['spec'])['containers']).some(
      (one) => mapOf(one)['image'] === controller.image,
    );
  return { manifests: added.value.filter((manifest) => !runsController(manifest)), changes: prepared.value };
}

/** Changes do not refer to hosts. */
export function changeScope(catalog: ObjectCatalog): ScenarioScope {
  return scopeOf({ servers: 1, agents: 1, nodes: [], serverZones: [] }, catalog);
}

/** @throws ScenarioError */
export function installObjects(
  { manifests }: PreparedTest,
  cluster: Pick<TestCluster, 'clock' | 'api'>,
): Promise<void> {
  return applyManifests(manifests, operatorOf(cluster, 0), { isInstall: true });
}

/** @throws ScenarioError */
export async function performChange(
  change: PreparedChange,
  number: number,
  cluster: TestCluster,
): Promise<void> {
  for (const { action, value } of change)
    await action.perform(value, operatorOf(cluster, number) as OperatorContext);
}

/** Returns the objects that a change applies. */
export function appliedBy(change: PreparedChange): readonly Manifest[] {
  return change.flatMap(({ action, value }) => (action === apply ? (value as readonly Manifest[]) : []));
}

export function operatorOf({ clock, api }: Pick<TestCluster, 'clock' | 'api'>, seed: number): Operator {
  return {
    api,
    task: new Task(clock, operationMillisMax),
    sleep: async (millis) => void (await clock.sleep(millis)),
    notice: () => {},
    world: { random: new RandomStreams(seed), hosts: [] },
  };
}
