/**
 * sim/scenario/remedy turns a scenario with a `remedy` into a pair of runs, and decides the pair's verdict.
 * This file applies the remedy.
 *
 * Invariants:
 * - The result is an ordinary scenario, so every key that a scenario has can be patched without code here.
 * - Both runs are measured in the same way: they have the same expectations, duration and workloads.
 */

import { equalJson, isMap, mapOf } from '../../../src/api/formats/json.ts';
import type { YamlPath } from '../../../src/api/yaml/node.ts';
import { suggestion } from '../../../src/base/nearest.ts';
import { durationMillis, durationPattern } from '../../cluster/input/schema.ts';
import { childOf, itemsOf, listOf, merge, withKeys, withoutKeys } from '../../manifests/merge.ts';
import type { ListRules, Located, MergeLog } from '../../manifests/merge.ts';
import type { FileReference } from '../../manifests/object-catalog.ts';
import { isPatchOf, objectIdOf, patchedObject } from '../../manifests/object-patches.ts';
import type { RawScenario } from '../raw-scenario.ts';

/** A part of a scenario. Its locations are paths in the file. */
type Part = Located<YamlPath>;

interface Context {
  readonly log: MergeLog<YamlPath>;
  readonly actionNames: readonly string[];
  readonly objectsIn: (file: FileReference) => readonly object[];
  /** The objects of `cluster.dump`. */
  readonly dumped: readonly object[];
}

/** The keys that define the test. With other values, the second run could pass without any remedy. */
const fixedKeys = new Set(['name', 'modes', 'extensions', 'expect', 'duration', 'remedy']);

const behaviourRules: ListRules = {
  isSame: (item, patch) =>
    ['workload', 'image', 'labels', 'container'].every((key) =>
      equalJson(mapOf(item)[key], mapOf(patch)[key]),
    ),
  // The first entry that sets a key for a container takes precedence.
  placeOf: () => 0,
};

const fileRules: ListRules = {
  isSame: (item, patch) => 'file' in mapOf(patch) && mapOf(item)['file'] === mapOf(patch)['file'],
  placeOf: (items) => items.length,
};

/** `raw` must be valid. */
export function applyRemedy(raw: RawScenario, context: Context): Part {
  const { log } = context;
  const file: Part = { value: raw, locate: (path) => path };
  const remedy = childOf(file, 'remedy');
  const rules = new Map([
    ['behaviours', behaviourRules],
    ['timeline', timelineRules(context.actionNames)],
  ]);
  let result = withKeys(file, { remedy: undefined });
  for (const key of Object.keys(mapOf(remedy.value))) {
    const patch = childOf(remedy, key);
    if (fixedKeys.has(key))
      log.error(
        patch.locate([]),
        `cannot change \`${key}\`, because both runs must take the same test; set it in the scenario`,
      );
    else if (key === 'about') result = withKeys(result, { about: patch });
    else if (key !== 'objects')
      result = withKeys(result, { [key]: merge(childOf(result, key), patch, key, log, rules.get(key)) });
  }
  const { timeline = [], workload } = result.value as RawScenario;
  for (const name of workloadNames(raw.workload).filter((one) => !workloadNames(workload).includes(one)))
    log.error(['remedy', 'workload'], `cannot remove the workload ${name}, because it measures both runs`);
  if (!equalJson(clientBoundsOf(raw.workload), clientBoundsOf(workload)))
    log.error(
      ['remedy', 'workload'],
      'cannot change the `bounds` of a client, because both runs must take the same test',
    );
  // A step that the remedy adds or changes must do what it says. The remedy may prevent any other.
  const steps = itemsOf(childOf(result, 'timeline')).map((step, i) => {
    const [key, index] = step.locate([]);
    const isKept = key === 'timeline' && equalJson(step.value, raw.timeline![Number(index)]);
    const expect = { value: 'any', locate: () => step.locate([]) };
    return isKept && timeline[i]!.expect === undefined ? withKeys(step, { expect }) : step;
  });
  if (steps.length > 0) result = withKeys(result, { timeline: listOf(steps, childOf(result, 'timeline')) });
  const objects = childOf(remedy, 'objects');
  if (objects.value !== undefined && !Array.isArray(objects.value))
    log.error(objects.locate([]), '`objects` must be a list of objects, patches or files');
  return itemsOf(objects).reduce((scenario, patch) => withObject(scenario, patch, context), result);
}

function clientBoundsOf(workload: RawScenario['workload']): readonly unknown[] {
  const clients: readonly unknown[] = Array.isArray(workload?.service) ? workload.service : [];
  return clients.map(mapOf).flatMap(({ name, bounds }) => (bounds === undefined ? [] : { name, bounds }));
}

function workloadNames(workload: unknown): readonly string[] {
  return Object.entries(mapOf(workload)).flatMap(([key, value]) => {
    if (!Array.isArray(value)) return value === false ? [] : key;
    return value.map((one) => `${key} ${String(mapOf(one)['name'])}`);
  });
}

function timelineRules(actionNames: readonly string[]): ListRules {
  const millisOf = (step: unknown): number => {
    const at = String(mapOf(step)['at']);
    return new RegExp(`^${durationPattern}$`).test(at) ? durationMillis(at) : NaN;
  };
  return {
    isSame: () => false,
    placeOf: (steps, added) => {
      // A step that waits for a condition has no known time, so it counts as just after the previous one.
      let reachedMillis = 0;
      const later = steps.findIndex((step) => {
        const { at = '+1ms' } = step as { readonly at?: string };
        reachedMillis = at.startsWith('+') ? reachedMillis + millisOf({ at: at.slice(1) }) : millisOf(step);
        return reachedMillis > millisOf(added);
      });
      return later < 0 ? steps.length : later;
    },
    alternatives: [['at', 'when'], ['at', 'within'], actionNames],
  };
}

/** Applies one item of the remedy's `objects`, also to the versions of the object that steps apply. */
function withObject(scenario: Part, patch: Part, { log, objectsIn, dumped }: Context): Part {
  const fields = mapOf(patch.value);
  const objects = childOf(scenario, 'objects');
  if ('file' in fields || '$match' in fields)
    return withKeys(scenario, { objects: merge(objects, listOf([patch], patch), 'objects', log, fileRules) });
  const { kind, name } = objectIdOf(patch.value);
  const [names, namespaces] = [[] as string[], new Set<string | undefined>()];
  const matches = (object: unknown, namespace = 'default'): boolean => {
    const found = objectIdOf(object, namespace);
    if (found.kind === kind) names.push(found.name);
    return isPatchOf(patch.value, object, namespace) && Boolean(namespaces.add(found.namespace));
  };
  const patchItem = (item: Part): Part | undefined => {
    if (!('file' in mapOf(item.value))) return matches(item.value) ? patchedObject(item, patch, log) : item;
    const reference = item.value as FileReference;
    const found = objectsIn(reference).filter((object) => matches(object, reference.namespace));
    // The catalog patches a file when it reads it. This call only reports the changes and errors.
    for (const value of found) patchedObject({ value, locate: () => item.locate([]) }, patch, log);
    const patches = listOf([...itemsOf(childOf(item, 'patches')), patch], patch);
    return found.length === 0 ? item : withKeys(item, { patches });
  };
  const patchList = (parent: Part, key: string, each: (item: Part) => Part | undefined): Part => {
    const list = childOf(parent, key);
    if (!Array.isArray(list.value)) return parent;
    return withKeys(parent, {
      [key]: listOf(
        itemsOf(list).flatMap((item) => each(item) ?? []),
        list,
      ),
    });
  };
  let initial = patchList(scenario, 'objects', patchItem);
  // The dump's pods start where they ran, so its objects are changed afterwards, as on the real cluster.
  for (const value of namespaces.size > 0 ? [] : dumped.filter((object) => matches(object))) {
    const patched = patchedObject(
      withoutKeys({ value, locate: () => patch.locate([]) }, ['status']),
      patch,
      log,
    );
    if (patched === undefined)
      log.error(
        patch.locate([]),
        `cannot remove ${kind} ${name} from the dump; add a \`delete\` step to the remedy's \`timeline\``,
      );
    else
      initial = withKeys(initial, {
        objects: listOf([...itemsOf(childOf(initial, 'objects')), patched], patch),
      });
  }
  const result = patchList(initial, 'timeline', (step) => {
    const [apply, deploy] = [childOf(step, 'apply'), childOf(step, 'deploy')];
    if (isMap(deploy.value)) return withKeys(step, { deploy: patchList(deploy, 'objects', patchItem) });
    if (apply.value === undefined) return step;
    const patched = patchItem(apply);
    if (patched === undefined)
      log.change(patch.locate([]), `removes timeline step: apply of ${kind} ${name}`);
    return patched && withKeys(step, { apply: patched });
  });
  const at = patch.locate([]);
  if (namespaces.size > 1)
    log.error(at, `${kind} ${name} exists in several namespaces; add metadata.namespace`);
  if (namespaces.size > 0) return result;
  if (kind === '' || name === '')
    log.error(at, 'an item of `objects` needs `kind` and `metadata.name`, or `file`');
  else if ('$patch' in fields || !('apiVersion' in fields))
    log.error(
      at,
      `\`objects\` and the steps have no ${kind} ${name}; check its name and namespace, or add it as a whole object with \`apiVersion\`${suggestion(name, names)}`,
    );
  log.change(at, `adds ${kind} ${name}`);
  return withKeys(scenario, { objects: listOf([...itemsOf(objects), patch], objects) });
}
