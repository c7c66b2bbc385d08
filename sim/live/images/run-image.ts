/** An image that a real run's containers name, and what runs for it. */
export type RunImage = { readonly image: string } & (
  | {
      /** With `node`, no manifest names the image, and `digest` is what the pod's status reports. */
      readonly source: 'archive' | 'store' | 'registry' | 'node';
      /** The digest of the image's config, which is its ID. It is the same for every source of one image. */
      readonly digest: string;
    }
  | { readonly source: 'stand-in' }
);
