import { sha256 } from '@noble/hashes/sha2.js';

import { encodeUtf8 } from '../../base/bytes.ts';
import type { CsiVolumeId } from '../types/storage.ts';

/** Returns the attachment's name for a volume and node, as CSI tools expect it (csi_attacher.go). */
export function attachmentName({ driver, volumeHandle }: CsiVolumeId, nodeName: string): string {
  return `csi-${sha256Hex(`${volumeHandle}${driver}${nodeName}`)}`;
}

/** The digest from which Kubernetes derives the names and paths of CSI volumes. */
export function sha256Hex(text: string): string {
  return sha256(encodeUtf8(text)).toHex();
}
