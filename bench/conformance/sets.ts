interface SpecSet {
  readonly focus: string;
  readonly skip: readonly string[];
}

/** The named selections of specs, as regular expressions that match their names. */
export const specSets: ReadonlyMap<string, SpecSet> = new Map([
  ['conformance', { focus: '\\[Conformance\\]', skip: [] }],
  ['network-policy', { focus: '\\[Feature:NetworkPolicy\\]', skip: ['SCTP'] }],
  [
    'beyond-conformance',
    {
      focus: '.',
      skip: [
        '\\[(Conformance|Disruptive|Slow|Flaky|Alpha)\\]|\\[(Feature|Driver|Provider):',
        '\\[sig-(autoscaling|cloud-provider(-gcp)?|cluster-lifecycle|windows)\\]|\\[DRA\\]|CSI Mock',
        // These need programs, storage, images or a network that test hosts lack.
        'SSH|crictl|AppArmor|Flexvolumes|NFS|gce-|Multi-AZ|Volume metrics|Dynamic Provisioning|Volume type: block',
        'private image|invalid registry|search path|pod resolv.conf|Aggregated APIServer',
      ],
    },
  ],
]);
