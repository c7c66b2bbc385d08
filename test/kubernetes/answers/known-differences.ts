import type { Difference } from './comparison.ts';

/** Statements that match `says` may differ in answers to questions that match `question`. */
type Rule = readonly [question: RegExp, says: RegExp];

const any = /^/;
/** Never matches `accepted`: both have to refuse. */
const wording = /^[45]\d\d /;
const owners = /^\.metadata\.(managedFields|generation)/;

/** By their reasons. docs/compatibility.md tells them to users. */
const known: Readonly<Record<string, readonly Rule[]>> = {
  'taken for changes between 1.34, which is asked, and 1.36, which drydock was written after': [
    [/schedulingGroup|serviceAccountTokenInSecrets|restartPolicyRules/, any],
    [/CSIDriver/, /serviceAccountTokenInSecrets/],
    [/ Resource(Claim|ClaimTemplate|Slice) /, wording],
    [
      / ResourceSlice spec\.(devices(\.0)? =|sharedCounters)|tolerations\.0\.effect = "None"|taints\.0\.effect = "None"/,
      any,
    ],
    [any, /spec\.maxReplicas|^422 handler|metadata\.ownerReferences|spec\.template: Invalid value: \{/],
    [/ PriorityLevelConfiguration /, /type: (Required|Unsupported)/],
  ],
  'drydock keeps fields that the real server drops, for their feature is off or gone': [
    [/stopSignal|seLinuxChangePolicy|dataSourceRef\.namespace/, any],
    [/StatefulSet spec\.updateStrategy\.rollingUpdate\.maxUnavailable/, any],
    [/ Service spec\.internalTrafficPolicy/, /^\.spec\.internalTrafficPolicy/],
  ],
  'Go tells an empty list from none, and drydock does not': [
    [/conversion\.webhook/, /conversionReviewVersions = null/],
    [/ = (\[\]|"")$|\.0 = undefined$|LimitRange spec/, owners],
    [/ = (\[\]|\{\}|undefined)$/, /value: (null|\[\]|\{)/],
    [
      /(ephemeralContainers.*|resources\.claims|policies|managedFields|finalizers|topologyKeys|conditions) = \[\]$|managedFields\.0 = undefined/,
      any,
    ],
  ],
  'a dry run of the real server skips what its store would do': [
    [/metadata\.(resourceVersion|selfLink|uid)|nodePort|clusterIP = "192/, any],
  ],
  'accidents of the real server': [
    [/runtimeClassName|Job spec\.completions|clientConfig\.service|Service spec\.ports =/, wording],
    [/Pod spec\.resources/, /qosClass/],
    [/deprecatedTopology/, /^\.metadata\.generation/],
    [
      /LimitRange metadata|allowedTopologies\.0|RuntimeClass overhead.*0\.0015|ConfigMap metadata\.generateName/,
      any,
    ],
  ],
  'both refuse, with other causes or words': [
    [any, /Syntax error|invalid JSONPath|must be a valid resource quantity|must be an IPv6 address/],
    [
      /Service spec\.(clusterIP|ipFamil|selector)|inlineVolumeSpec|fileKeyRef\.path|status\.allocatedResources/,
      wording,
    ],
    [
      /PersistentVolume spec\.(glusterfs|iscsi|cinder|azureFile|storageos)|Job (metadata|status\.active)|nodeAffinity.*key = ""/,
      wording,
    ],
    [/ReplicationController spec\.template\.metadata\.labels/, /does not match template/],
    [/(APIService|CustomResourceDefinition) /, wording],
  ],
  'drydock falls short': [
    [/Pod spec\.containers\.0\.env =|ServiceAccount secrets|metadata\.managedFields\.0/, owners],
    [/CustomResourceDefinition (status|spec\.conversion\.webhook)/, /^\.(metadata|status\.storedVersions)/],
  ],
};

/** What is left of a difference when all that is known is taken away. */
export function unexplained({ question, real, ours }: Difference): Difference {
  // A field of a later release.
  if (real.some((line) => line.includes('unknown field'))) return { question, real: [], ours: [] };
  const rules = Object.values(known)
    .flat()
    .filter(([pattern]) => pattern.test(question));
  const isNew = (line: string): boolean => !rules.some(([, says]) => says.test(line));
  return { question, real: real.filter(isNew), ours: ours.filter(isNew) };
}
