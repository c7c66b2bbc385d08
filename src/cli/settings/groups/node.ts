import { labelValueProblems, qualifiedNameProblems } from '../../../api/validation/names.ts';
import { isForKubelets } from '../../../api/meta/kubelet-labels.ts';
import type { Taint } from '../../../api/types/node.ts';
import type { NodeMetadata } from '../../../cluster/agent/node-metadata.ts';
import { usageError } from '../../../host/options.ts';
import { group, list, optional } from '../setting.ts';
import { port, type ValueType } from '../value-types.ts';

const syntax =
  'letters, digits, "-", "_" and "." (at most 63, the first and last a letter or digit), and an optional DNS prefix on the key';

/** The kubelet sets these itself, and would restore them. */
const reportedLabel = /^(kubernetes\.io\/(hostname|os|arch)$|drydock\.dev\/(isolation|seccomp)$)/;

function isValidPair(key: string, value: string): boolean {
  return qualifiedNameProblems(key).length === 0 && labelValueProblems(value).length === 0;
}

const label: ValueType<readonly [string, string]> = {
  placeholder: 'key=value',
  expected: `KEY=VALUE, both of ${syntax}`,
  parse(text) {
    const [, key, value = ''] = /^([^=]*?)\s*=\s*(.*)$/.exec(text) ?? [];
    if (key === undefined || !isValidPair(key, value)) return undefined;
    if (reportedLabel.test(key)) throw usageError('the agent sets this label itself: remove it');
    if (isForKubelets(key)) return [key, value];
    throw usageError(
      `a node may not give itself a label under kubernetes.io or k8s.io, except under node.kubernetes.io, kubelet.kubernetes.io, and its zone and region: remove it, and run \`kubectl label node NAME ${key}=${value}\``,
    );
  },
};

const effects = ['NoSchedule', 'PreferNoSchedule', 'NoExecute'] as const;

const taint: ValueType<Taint> = {
  placeholder: 'key=value:effect',
  expected: `KEY=VALUE:EFFECT or KEY:EFFECT, where EFFECT is one of ${effects.join(', ')}`,
  parse(text) {
    const [, key, value = '', name] = /^([^=:]*)(?:=([^:]*))?:\s*(\w+)$/.exec(text) ?? [];
    const effect = effects.find((each) => each === name);
    if (key === undefined || effect === undefined) return undefined;
    if (!isValidPair(key, value)) throw usageError(`expected a key and a value of ${syntax}`);
    return { key, ...(value !== '' && { value }), effect };
  },
};

export const node = group(
  'Node',
  {
    'node-label': list(label, 'label of this node, applied at each start', { pairSeparator: '=' }),
    'node-taint': list(taint, 'taint of this node, applied only when it registers'),
    'kubelet-port': optional(port, 'port of the kubelet API (default: 10250)'),
  },
  ({ nodeLabel, nodeTaint: taints, ...others }) => {
    const ids = taints.map(({ key, effect }) => `${key}:${effect}`);
    const repeated = ids.find((id, i) => ids.indexOf(id) !== i);
    if (repeated !== undefined) throw usageError(`--node-taint has ${repeated} twice: remove one of them`);
    const nodeMetadata: NodeMetadata = { labels: Object.fromEntries(nodeLabel), taints };
    return { ...others, nodeMetadata };
  },
);
