/** The labels that a kubelet may set on its node. */
const kubeletLabels: ReadonlySet<string> = new Set([
  'kubernetes.io/hostname',
  'kubernetes.io/os',
  'kubernetes.io/arch',
  'topology.kubernetes.io/zone',
  'topology.kubernetes.io/region',
  'node.kubernetes.io/instance-type',
  'failure-domain.beta.kubernetes.io/zone',
  'failure-domain.beta.kubernetes.io/region',
  'beta.kubernetes.io/instance-type',
  'beta.kubernetes.io/os',
  'beta.kubernetes.io/arch',
]);

/** Reports whether the NodeRestriction admission plugin lets a node set the label on itself. */
export function isForKubelets(label: string): boolean {
  const domain = label.includes('/') ? label.split('/', 1)[0]! : '';
  const isKubernetes = /(^|\.)(kubernetes|k8s)\.io$/.test(domain);
  return !isKubernetes || kubeletLabels.has(label) || /(^|\.)(kubelet|node)\.kubernetes\.io$/.test(domain);
}
