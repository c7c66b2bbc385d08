/** What a real host keeps from its pods unless the operator sets something else. */

const mebibyte = 1024 * 1024;
/** The memory of the agent and the operating system. */
const agentBytes = 256 * mebibyte;
/** A server needs this much more, and a share of the memory up to a bound, because its objects grow with the host. */
const serverBytes = 256 * mebibyte;
const serverShare = 1 / 8;
const serverShareBytesMax = 1536 * mebibyte;
/** The host's PIDs also run about five processes for each container. */
const hostPidsShare = 1 / 4;
const hostPidsMax = 4096;

/** Returns the default memory reservation in whole MiB. It leaves the pods at least half of the memory. */
export function defaultReservedMebibytes(memoryBytes: number, hasServer: boolean): number {
  const ofServer = hasServer ? serverBytes + Math.min(memoryBytes * serverShare, serverShareBytesMax) : 0;
  return Math.floor(Math.min(agentBytes + ofServer, memoryBytes / 2) / mebibyte);
}

/** Returns the PID limits of all pods together and of each one, on a host with `hostPids` PIDs. */
export function defaultPidLimits(hostPids: number): { readonly allPods: number; readonly eachPod: number } {
  const allPods = Math.floor(hostPids - Math.min(hostPids * hostPidsShare, hostPidsMax));
  return { allPods, eachPod: Math.floor(allPods / 2) };
}
