/**
 * Types that appear only in responses and that the generated schema lacks, in the format of `generated/`.
 * They are used to encode protobuf, and are not published in OpenAPI.
 */

const aggregatedDiscovery = `
APIGroupDiscoveryList
  metadata 1 meta/v1.ListMeta omitempty
  items 2 []APIGroupDiscovery required
APIGroupDiscovery
  metadata 1 meta/v1.ObjectMeta omitempty
  versions 2 []APIVersionDiscovery omitempty
APIVersionDiscovery
  version 1 string required
  resources 2 []APIResourceDiscovery omitempty
  freshness 3 string omitempty
APIResourceDiscovery
  resource 1 string required
  responseKind 2 meta/v1.GroupVersionKind omitempty
  scope 3 string required
  singularResource 4 string required
  verbs 5 []string required
  shortNames 6 []string omitempty
  categories 7 []string omitempty
  subresources 8 []APISubresourceDiscovery omitempty
APISubresourceDiscovery
  subresource 1 string required
  responseKind 2 meta/v1.GroupVersionKind omitempty
  verbs 4 []string required
`;

/** The field numbers of the list are the reverse of those in meta.k8s.io/v1. */
const betaMetadata = `
PartialObjectMetadata
  metadata 1 meta/v1.ObjectMeta omitempty
PartialObjectMetadataList
  items 1 []PartialObjectMetadata required
  metadata 2 meta/v1.ListMeta omitempty
`;

/** Schema texts by group and version. */
export const responseTypeTexts: ReadonlyMap<string, string> = new Map([
  ['apidiscovery.k8s.io/v2', aggregatedDiscovery],
  ['apidiscovery.k8s.io/v2beta1', aggregatedDiscovery],
  ['meta.k8s.io/v1beta1', betaMetadata],
]);
