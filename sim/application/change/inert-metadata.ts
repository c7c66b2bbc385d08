/** Recognizes the changes of labels and annotations to which nothing in the input can react. */

import { isMap } from '../../../src/api/formats/json.ts';
import { fieldAt } from '../../manifests/fields.ts';
import { podTemplateOf } from '../../manifests/pod-templates.ts';
import { descriptiveName } from '../../scenario/model-gaps/simulated-fields.ts';
import { culpritLabel } from '../findings/finding.ts';
import { differencesOf, type Comparison, type Item } from './inventory.ts';

/** The selectors of these kinds, and those in the template of a pod, match only pods, nodes and namespaces. */
const podSelectingKinds = new Set([
  'Service',
  'NetworkPolicy',
  'PodDisruptionBudget',
  'CustomResourceDefinition',
]);
/** These fields give labels to an object, or read those of a pod. */
const labellingField = /^(?!matchLabels$)(?:\w*[mM]etadata|\w*[lL]abels|fieldRef)$/;
/** Kubernetes selects roles by these labels. */
const builtinSelected = /\baggregate-to-/;

/** Reports whether an object differs only in labels that nothing may select, and in annotations that only describe it. */
export function hasOnlyInertChanges(item: Item, change: Comparison): boolean {
  const label = culpritLabel(item);
  const others = [...change.now.values(), ...change.before.values()].filter(
    (one) => culpritLabel(one) !== label,
  );
  return differencesOf(label, change).every(([[top, field, key = '']]) => {
    if (top !== 'metadata') return false;
    if (field === 'annotations') return descriptiveName.test(key);
    return field === 'labels' && !builtinSelected.test(key) && !others.some((one) => maySelect(one, key));
  });
}

function maySelect({ object, manifest, kind }: Item, key: string): boolean {
  const isBuiltin = manifest !== undefined && manifest.resource.isCustom !== true;
  if (isBuiltin && podSelectingKinds.has(kind)) return false;
  const template = isBuiltin ? podTemplateOf(manifest) : undefined;
  // A controller can get a selector in its arguments or variables.
  return mentions(template === undefined ? object : fieldAt(template, 'spec', 'containers'), key);
}

function mentions(value: unknown, key: string): boolean {
  if (typeof value === 'string') return value.split(/[^\w./-]+/).includes(key);
  if (Array.isArray(value)) return value.some((one) => mentions(one, key));
  return (
    isMap(value) &&
    Object.entries(value).some(
      ([name, one]) => name === key || (!labellingField.test(name) && mentions(one, key)),
    )
  );
}
