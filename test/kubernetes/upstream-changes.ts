/**
 * The changes in Kubernetes after 1.34 that make 1.36 accept a request which the compared release rejects. Only these
 * may explain a request that drydock alone accepts. Before you add one, read in the source of 1.36 that its
 * validation accepts every request that the entry covers.
 */
interface UpstreamChange {
  /** The number of the pull request in kubernetes/kubernetes. */
  readonly pull: number;
  /** The first release with that pull request. */
  readonly release: '1.35' | '1.36';
  /** If it is off in 1.36, the schema declares the field, so that it can be applied, and the server then drops it. */
  readonly isOn: boolean;
  /** Matches the status from 1.34, followed by the request. An apply of an undeclared field gets 500. */
  readonly covers: RegExp;
}

/** By feature gate, which is also the reason in known-differences.tsv. */
export const upstreamChanges: Readonly<Record<string, UpstreamChange>> = {
  CRDObservedGenerationTracking: {
    pull: 134984,
    release: '1.35',
    isOn: true,
    covers: /^500 status-apply CustomResourceDefinition \S+\.observedGeneration /,
  },
  DRADeviceTaints: {
    pull: 134152,
    release: '1.35',
    isOn: true,
    covers: /^422 create ResourceClaim.*\.effect = "None"$/,
  },
  DRANodeAllocatableResources: {
    pull: 136725,
    release: '1.36',
    isOn: false,
    covers: /^500 .*\.nodeAllocatableResource(Mappings|ClaimStatuses)\b/,
  },
  GenericWorkload: {
    pull: 136976,
    release: '1.36',
    isOn: false,
    covers: /^500 \w+ Pod spec\.schedulingGroup\b/,
  },
  ImageVolumeWithDigest: {
    pull: 132807,
    release: '1.36',
    isOn: false,
    covers: /^500 status-apply Pod \S+\.volumeStatus\b/,
  },
  // 1.34 rejects every resize of a pod with pod-level resources, whatever the request changes.
  InPlacePodLevelResourcesVerticalScaling: {
    pull: 132919,
    release: '1.35',
    isOn: true,
    covers: /^422 resize Pod |^500 status-apply Pod status\.(allocatedResources|resources)\b/,
  },
  InPlacePodVerticalScalingInitContainers: {
    pull: 137352,
    release: '1.36',
    isOn: true,
    covers: /^422 resize Pod spec\.initContainers\.\d\.resources\.\w+\.(cpu|memory) /,
  },
  VolumeLimitScaling: {
    pull: 137343,
    release: '1.36',
    isOn: false,
    covers: /^500 \w+ CSIDriver spec\.preventPodSchedulingIfMissing /,
  },
};
