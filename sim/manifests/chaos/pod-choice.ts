/** The `selector`, `mode` and `value` with which an experiment chooses its pods. */

import { matchesLabelSelector, type Labels } from '../../../src/api/meta/selector.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import type { RandomStream } from '../../engine/core/random-streams.ts';
import { fieldAt } from '../fields.ts';
import type { ExperimentField } from './experiment-field.ts';

export interface PodChoice {
  matches(pod: Pod, nodeLabels: Labels | undefined): boolean;
  /** Returns how many of the matching pods are chosen. */
  count(matching: number, random: RandomStream): number;
}

const selectorKeys = [
  'namespaces',
  'labelSelectors',
  'expressionSelectors',
  'annotationSelectors',
  'fieldSelectors',
  'podPhaseSelectors',
  'nodeSelectors',
  'nodes',
  'pods',
];
const fixedMax = 100_000;

/** A selector without namespaces applies to `namespace`. @throws FieldError */
export function readPodChoice(spec: ExperimentField, namespace: string): PodChoice {
  return { matches: readSelector(spec.field('selector'), namespace), count: readMode(spec) };
}

function readMode(spec: ExperimentField): PodChoice['count'] {
  const mode = spec.field('mode').oneOf(['one', 'all', 'fixed', 'fixed-percent', 'random-max-percent']);
  if (mode === 'one') return () => 1;
  if (mode === 'all') return (matching) => matching;
  const value = Math.floor(spec.field('value').number(1, mode === 'fixed' ? fixedMax : 100));
  if (mode === 'fixed') return () => value;
  return (matching, random) =>
    Math.ceil((matching * (mode === 'fixed-percent' ? value : random.integer(value + 1))) / 100);
}

function readSelector(selector: ExperimentField, namespace: string): PodChoice['matches'] {
  selector.keys(selectorKeys);
  const named = selector.optional('pods');
  const names =
    named?.keys().flatMap((key) =>
      named
        .field(key)
        .texts()
        .map((name) => `${key}/${name}`),
    ) ?? [];
  // In Chaos Mesh, a list of pods overrides the other selectors.
  if (names.length > 0) return ({ metadata }) => names.includes(`${metadata.namespace}/${metadata.name}`);
  const list = (key: string): readonly string[] => selector.optional(key)?.texts() ?? [];
  const map = (key: string): Labels =>
    Object.fromEntries(
      selector
        .optional(key)
        ?.keys()
        .map((name) => [name, selector.field(key).field(name).text()]) ?? [],
    );
  const [namespaces, phases, nodes] = [list('namespaces'), list('podPhaseSelectors'), list('nodes')];
  const [matchLabels, annotations] = [map('labelSelectors'), map('annotationSelectors')];
  const [fields, nodeSelector] = [map('fieldSelectors'), map('nodeSelectors')];
  const matchExpressions = (selector.optional('expressionSelectors')?.items() ?? []).map((item) => {
    item.keys(['key', 'operator', 'values']);
    const operator = item.field('operator').oneOf(['In', 'NotIn', 'Exists', 'DoesNotExist']);
    return {
      key: item.field('key').text(),
      operator,
      values: operator.endsWith('In') ? item.field('values').texts() : [],
    };
  });
  return (pod, nodeLabels) =>
    (namespaces.length > 0 ? namespaces : [namespace]).includes(pod.metadata.namespace ?? '') &&
    matchesLabelSelector({ matchLabels, matchExpressions }, pod.metadata.labels) &&
    matchesLabelSelector({ matchLabels: annotations }, pod.metadata.annotations) &&
    Object.entries(fields).every(([path, value]) => fieldAt(pod, ...path.split('.')) === value) &&
    (phases.length === 0 || phases.includes(pod.status?.phase ?? '')) &&
    (nodes.includes(pod.spec.nodeName ?? '') ||
      (Object.keys(nodeSelector).length > 0
        ? matchesLabelSelector({ matchLabels: nodeSelector }, nodeLabels)
        : nodes.length === 0));
}
