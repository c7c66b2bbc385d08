/** The default Roles by namespace, in the format of role-text.ts. */
export const namespaceRoles: Readonly<Record<string, string>> = {
  'kube-system': `
extension-apiserver-authentication-reader
  read core configmaps extension-apiserver-authentication
system:controller:bootstrap-signer
  read core secrets
system:controller:cloud-provider
  create,get,list,watch core configmaps
system:controller:token-cleaner
  delete,get,list,watch core secrets
  events
system::leader-locking-kube-controller-manager
  watch core configmaps
  get,update core configmaps kube-controller-manager
  create,get,list,update,watch coordination.k8s.io leases
  create,get,list,update,watch coordination.k8s.io leasecandidates
system::leader-locking-kube-scheduler
  watch core configmaps
  get,update core configmaps kube-scheduler
  create,get,list,update,watch coordination.k8s.io leases
  create,get,list,update,watch coordination.k8s.io leasecandidates
`,
  'kube-public': `
system:controller:bootstrap-signer
  read core configmaps
  update core configmaps cluster-info
  events
`,
};
