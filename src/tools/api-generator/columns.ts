import type { Source, SourceColumn } from './source.ts';

/**
 * Columns that columns.json lacks or has no types for, in the format `Name; *Users; Value integer`. A star
 * marks a column for wide output only, and the default type is string.
 */
const known: Readonly<Record<string, string>> = {
  'admissionregistration.k8s.io/v1/MutatingAdmissionPolicy': 'Name; Mutations integer; ParamKind; Age',
  'admissionregistration.k8s.io/v1/MutatingAdmissionPolicyBinding': 'Name; PolicyName; ParamRef; Age',
  'admissionregistration.k8s.io/v1/MutatingWebhookConfiguration': 'Name; Webhooks integer; Age',
  'admissionregistration.k8s.io/v1/ValidatingAdmissionPolicy': 'Name; Validations integer; ParamKind; Age',
  'admissionregistration.k8s.io/v1/ValidatingAdmissionPolicyBinding': 'Name; PolicyName; ParamRef; Age',
  'admissionregistration.k8s.io/v1/ValidatingWebhookConfiguration': 'Name; Webhooks integer; Age',
  'apiregistration.k8s.io/v1/APIService': 'Name; Service; Available; Age',
  'apps/v1/ControllerRevision': 'Name; Controller; Revision; Age',
  'events.k8s.io/v1/Event':
    'Last Seen; Type; Reason; Object; *Subobject; *Source; Message; *First Seen; *Count; *Name',
  'flowcontrol.apiserver.k8s.io/v1/FlowSchema':
    'Name; PriorityLevel; MatchingPrecedence; DistinguisherMethod; Age; MissingPL',
  'flowcontrol.apiserver.k8s.io/v1/PriorityLevelConfiguration':
    'Name; Type; NominalConcurrencyShares; Queues; HandSize; QueueLengthLimit; Age',
  'networking.k8s.io/v1/IPAddress': 'Name; ParentRef',
  'networking.k8s.io/v1/IngressClass': 'Name; Controller; Parameters; Age',
  'networking.k8s.io/v1/NetworkPolicy': 'Name; Pod-Selector; Age',
  'networking.k8s.io/v1/ServiceCIDR': 'Name; CIDRs; Age',
  'node.k8s.io/v1/RuntimeClass': 'Name; Handler; Age',
  'policy/v1/PodDisruptionBudget': 'Name; Min Available; Max Unavailable; Allowed Disruptions integer; Age',
  'resource.k8s.io/v1/DeviceClass': 'Name; Age',
  'resource.k8s.io/v1/ResourceClaim': 'Name; State; Age',
  'resource.k8s.io/v1/ResourceClaimTemplate': 'Name; Age',
  'resource.k8s.io/v1/ResourceSlice': 'Name; Node; Driver; Pool; Age',
  'scheduling.k8s.io/v1/PriorityClass': 'Name; Value integer; Global-Default boolean; Age; PreemptionPolicy',
  'storage.k8s.io/v1/CSIDriver':
    'Name; AttachRequired boolean; PodInfoOnMount boolean; StorageCapacity boolean; TokenRequests; ' +
    'RequiresRepublish boolean; Modes; Age',
  'storage.k8s.io/v1/CSINode': 'Name; Drivers integer; Age',
  'storage.k8s.io/v1/VolumeAttachment': 'Name; Attacher; PV; Node; Attached boolean; Age',
  'storage.k8s.io/v1/VolumeAttributesClass': 'Name; DriverName; Age',
  'v1/ComponentStatus': 'Name; Status; Message; Error',
  'v1/PodTemplate': 'Name; Containers; Images; Pod Labels',
};

/** Returns the table columns of a kind. An empty list means the default columns. */
export function columnsOf(source: Source, kind: string): readonly SourceColumn[] {
  const text = known[kind];
  if (text === undefined) return source.columns.items.find((item) => item.kind === kind)?.columns ?? [];
  return text.split('; ').map((column) => {
    const [, wide, name = '', type = 'string'] = /^(\*?)(.*?)(?: (integer|boolean))?$/.exec(column) ?? [];
    return [name, type, wide === '' ? 0 : 1];
  });
}
