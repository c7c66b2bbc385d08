/** The code that no seed can run, because simulated hosts lack what it needs (docs/design/simulator.md). */
const realHostCode: Readonly<Record<string, RegExp>> = {
  'kernel networking':
    /^(kubelet\/network\/(?!address-block)|kubelet\/runtime\/pod-network|proxy\/nftables-|network-policy\/)/,
  cgroups: /^kubelet\/(node|pod)\/(cgroups|systemd-slices)/,
  'container runtimes and images': /^kubelet\/runtime\/(isolation|oci|cri|seccomp|images)\//,
  UDP: /^(proxy\/udp-|dns\/upstream)/,
  tunnels: /^(apiserver\/kubelets|cluster\/agent)\/tunnels/,
  'X.509': /^apiserver\/bootstrap\/client-trust/,
  'socket buffers': /^apiserver\/flow-control\/response-/,
};

/** Reports whether a file belongs to the programs and tools around a cluster's components, or to a real Platform. */
export function isOutsideCluster(path: string): boolean {
  return /^src\/(cli|console|diagnosis|host|linux|maelstrom|page|platform\/(os|browser)|tools)\//.test(path);
}

export function needsRealHost(path: string): boolean {
  return Object.values(realHostCode).some((pattern) => pattern.test(path.replace(/^src\//, '')));
}
