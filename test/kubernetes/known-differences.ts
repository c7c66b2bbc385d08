import type { Difference } from './responses/comparison.ts';

/** Statements that match `says` may differ in answers to questions that match `question`. */
type Rule = readonly [question: RegExp, says: RegExp];

/** By their reasons. docs/compatibility.md tells them to users. */
export type Known = Readonly<Record<string, readonly Rule[]>>;

const any = /^/;
/** Never matches `accepted`: both have to refuse. */
const wording = /^[45]\d\d /;
const owners = /^\.metadata\.(managedFields|generation)/;

const ofSingleRequests: Known = {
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
    [/^resize Pod spec\.resources/, any],
    [/^row ServiceAccount /, /^\.(columnDefinitions|rows\.0\.cells)\.[12]/],
    [/ Job status/, /^422 status\.startTime: .*for unsuspended job/],
    [/ Job spec\.template\./, /^422 spec\.template\.spec: Invalid value: \{/],
    [/ Pod spec\.restartPolicy = "Never"/, /must be 'NotRequired' when/],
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
      /(ephemeralContainers.*|resources\.claims|policies|managedFields|finalizers|topologyKeys|conditions|supplementalGroups) = \[\]$|managedFields\.0 = undefined/,
      any,
    ],
  ],
  'a dry run of the real server skips what its store would do': [
    [/metadata\.(resourceVersion|selfLink|uid)|[nN]odePort|clusterIP = "192/, any],
  ],
  'accidents of the real server': [
    [/runtimeClassName|Job spec\.completions|clientConfig\.service|Service spec\.ports =/, wording],
    [/Pod spec\.resources( = \{\}|\.limits = undefined)/, /qosClass = /],
    // It believes the class in the status of a new pod.
    [/^create Pod spec\.\w*[cC]ontainers\.\d\.resources/, /^\.status\.qosClass/],
    [/^status-apply ServiceCIDR /, /f:spec\.f:cidrs/],
    [/ResourceQuota spec\.scopes = \["NotTerminating","NotTerminating"\]/, any],
    [/^status-row FlowSchema status\.conditions\.0\.status = ""/, /cells\.5/],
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
    [
      / Service spec\.ports\.\d\.protocol|Node spec\.podCIDRs|Pod status\.(pod|host)IPs =|matchLabelKeys = \["a","a"\]/,
      wording,
    ],
    [
      /PersistentVolumeClaim spec(\.resources(\.requests)?)? = |^resize .*resources\.claims|ipMode = ""/,
      wording,
    ],
  ],
  'drydock falls short': [
    [/Pod spec\.containers\.0\.env =|ServiceAccount secrets|metadata\.managedFields\.0/, owners],
    [/CustomResourceDefinition (status|spec\.conversion\.webhook)/, /^\.(metadata|status\.storedVersions)/],
  ],
};

/** After one of these the real server has not looked any further, so nothing else can be compared. */
const lastWords: readonly RegExp[] = [
  // Fields and features of later releases.
  /unknown field|field not declared in schema|pods with pod-level resources cannot be resized|non-sidecar init containers are immutable/,
  // A few statuses cannot be had as tables.
  /^406 /,
  /^500 duplicate nodePort/,
];

/** What is left of a difference when all that is known is taken away. */
export function unexplained({ question, real, ours }: Difference, known = ofSingleRequests): Difference {
  if (real.some((line) => lastWords.some((words) => words.test(line))))
    return { question, real: [], ours: [] };
  const rules = Object.values(known)
    .flat()
    .filter(([pattern]) => pattern.test(question));
  const isNew = (line: string): boolean => !rules.some(([, says]) => says.test(line));
  return { question, real: real.filter(isNew), ours: ours.filter(isNew) };
}
