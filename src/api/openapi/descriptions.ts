import { must } from '../../base/assert.ts';

/**
 * What types and fields are for, in a sentence each: `kubectl explain` shows it. A line without indentation names a type, those
 * below it its fields; `*` has what means the same in every type.
 */
const text = `
*
  apiVersion APIVersion defines the API group and version that this object is written in, such as v1 or apps/v1.
  kind The kind of the object, in CamelCase.
  metadata Standard object's metadata: the name, labels, annotations, owners and other fields common to all kinds.
  items The objects.
  spec What is wanted.
  status What is the case, as last seen.
  conditions What is true of it now, and since when.
  observedGeneration The generation of the object that this status is about.
  lastTransitionTime When the condition last changed from one status to another.
meta/v1.ObjectMeta What every object has, whatever its kind.
  name Unique among objects of its kind in the namespace. It cannot be changed.
  generateName What a name begins with that the server completes.
  namespace Where names are unique. Empty for kinds of the whole cluster.
  uid Tells this object from all others of its name, before and after it.
  resourceVersion Changes with every write. Send it back to write only if nobody else has.
  generation Counts the changes of what is wanted.
  creationTimestamp CreationTimestamp is a timestamp that the API server sets when it creates the object. Read-only.
  deletionTimestamp When it is to be gone. Set by a DELETE that has to wait.
  deletionGracePeriodSeconds How long it has to end.
  labels Keys and values that selectors choose by.
  annotations Keys and values for tools and people, which nothing selects by.
  ownerReferences Objects that it belongs to: when all are gone, it goes too.
  finalizers Who has work to do before it may be gone.
  managedFields Who set which fields.
meta/v1.ListMeta What every list has.
  resourceVersion The version of the whole list: watch from here on.
  continue Ask for the next page with it; empty on the last.
  remainingItemCount How many objects follow this page, if that is known.
meta/v1.OwnerReference An object that another belongs to.
  controller Whether it is the one that manages the object.
  blockOwnerDeletion Whether a deletion in the foreground waits for the object.
meta/v1.LabelSelector Chooses objects by their labels; all of it must hold.
  matchLabels Labels with these values.
  matchExpressions Labels that are, or are not, among some values, or there at all.
meta/v1.Status What became of a request.
  status Success or Failure.
  message A sentence for people.
  reason The kind of failure, for programs.
  details What the failure is about.
  code The status code of HTTP.
v1.Pod Containers that run together on one node and share its address.
v1.PodSpec What a pod runs, where, and how.
  containers What runs, all at once.
  initContainers What runs first, one after the other, each to its end.
  ephemeralContainers What was added to a running pod to look into it.
  volumes What containers may mount.
  restartPolicy Whether containers that end are started again: Always, OnFailure or Never.
  terminationGracePeriodSeconds How long containers have between the request to end and being killed.
  activeDeadlineSeconds How long the pod may run at most.
  nodeName The node that it runs on. Set by the scheduler.
  nodeSelector Labels that its node must have.
  serviceAccountName Whose token its containers have.
  hostNetwork Whether it has the node's own network instead of an address of its own.
  hostname Its own name for itself.
  affinity Which nodes, and which pods beside it, it prefers or must have.
  tolerations Taints of nodes that do not keep it away.
  topologySpreadConstraints How evenly pods like it are spread over zones or nodes.
  schedulerName Who chooses its node.
  priorityClassName The class that says how important it is.
  priority How important it is: more important ones may take its place.
  securityContext Users, groups and rights for all its containers.
  imagePullSecrets Secrets for the registries of its images.
  dnsPolicy Where its containers look up names.
  dnsConfig More name servers and search domains.
  hostAliases More lines of /etc/hosts.
  readinessGates More conditions that must hold before it counts as ready.
  runtimeClassName The class of container runtime that runs it.
v1.PodStatus What became of a pod.
  phase Pending, Running, Succeeded, Failed or Unknown.
  podIP Its address.
  podIPs Its addresses, one for each family.
  hostIP The address of its node.
  startTime When its node took it.
  containerStatuses The state of each container.
  qosClass How well its resources are guaranteed.
  reason A word for why it is so.
  message A sentence for why it is so.
v1.Container One program in a pod, with its image and what it may use.
  name Its name in the pod.
  image The image that it runs.
  imagePullPolicy When the image is fetched: Always, IfNotPresent or Never.
  command The program; the image's own if absent.
  args Its arguments; the image's own if absent.
  workingDir Where it starts.
  env Environment variables.
  envFrom ConfigMaps and Secrets of which every key is a variable.
  ports Ports that it listens on. For information: others can be reached, too.
  resources What it is promised, and may use at most.
  volumeMounts Where volumes of the pod are in its file system.
  livenessProbe How to see that it works; it is started again if not.
  readinessProbe How to see that it can serve; services leave it out if not.
  startupProbe How to see that it has started; the other probes wait for that.
  lifecycle What is done after its start and before its end.
  securityContext Its user and rights.
  stdin Whether it has a standard input.
  tty Whether that is a terminal.
v1.ContainerPort A port of a container.
  containerPort Its number in the container.
  hostPort The port of the node that leads to it.
  protocol TCP, UDP or SCTP.
v1.EnvVar An environment variable.
  value Its value; $(NAME) stands for another variable.
  valueFrom Where its value comes from.
v1.Probe How to ask a container whether it is well.
  httpGet By a request that is answered with 200 to 399.
  tcpSocket By a connection.
  exec By a program in the container that ends with 0.
  grpc By the health service of gRPC.
  initialDelaySeconds Time after its start before it is asked.
  periodSeconds Time between two questions.
  timeoutSeconds Time to answer.
  successThreshold Good answers in a row until it counts as well.
  failureThreshold Bad answers in a row until it does not.
v1.ResourceRequirements What a container uses of its node.
  requests What it is promised; the scheduler counts it.
  limits What it may use at most.
v1.Volume A folder or file that containers of a pod can mount.
v1.VolumeMount Where a container finds a volume.
  mountPath The path in the container.
  subPath A path in the volume instead of its root.
  readOnly Whether it cannot write there.
v1.Service One address for a changing set of pods.
v1.ServiceSpec Which pods a service stands for, and how it is reached.
  selector Labels of the pods. Without it somebody else says where the service leads.
  ports Its ports, and those of the pods.
  type ClusterIP, NodePort, LoadBalancer or ExternalName.
  clusterIP Its address in the cluster; None for one that has none of its own.
  externalIPs More addresses at which nodes take traffic for it.
  externalName The name that it is another name for.
  sessionAffinity ClientIP keeps a client with its pod; None does not.
v1.ServicePort One port of a service.
  port The service's port.
  targetPort The pods' port, by number or name.
  nodePort The port on every node.
v1.ConfigMap Settings as keys and values, for pods to read.
  data Values that are text.
  binaryData Values that are not, in Base64.
  immutable Whether it can only be deleted from now on.
v1.Secret Passwords, keys and the like, for pods to read.
  data Values in Base64.
  stringData Values as text, for writing; they become part of data.
  type What sort of secret it is; each has keys that it must have.
  immutable Whether it can only be deleted from now on.
v1.Namespace A part of the cluster with names of its own.
v1.Node A machine that runs pods.
v1.NodeSpec What is wanted of a node.
  unschedulable Whether it takes no new pods.
  taints What keeps pods away that do not tolerate it.
  podCIDR The addresses of its pods.
  providerID What the provider of the machine calls it.
v1.NodeStatus What a node has and how it is.
  capacity All that it has.
  allocatable What it has for pods.
  addresses Where it is reached.
  nodeInfo Its system and versions.
  images Images that are there already.
v1.Event Something that happened to an object. Gone after an hour.
v1.ServiceAccount Who pods are when they ask the API.
v1.PersistentVolume Storage of the cluster that lasts longer than a pod.
v1.PersistentVolumeClaim A request for storage, and what it was given.
v1.ReplicationController Keeps a number of equal pods running. Deployments do it better.
v1.Endpoints Where a service leads. EndpointSlices have taken its place.
v1.ResourceQuota How much a namespace may have in all.
v1.LimitRange What one pod, container or claim of a namespace may have, and has by default.
v1.PodTemplateSpec What pods are made from.
apps/v1.Deployment Keeps equal pods running and replaces them step by step when they are to change.
apps/v1.DeploymentSpec How many pods of which sort there should be.
  replicas How many.
  selector Labels that tell its pods. It cannot be changed.
  template What the pods are made from.
  strategy How old pods make way for new ones.
  minReadySeconds How long a pod must be ready before it counts.
  revisionHistoryLimit Old versions that can be gone back to.
  progressDeadlineSeconds How long a change may make no progress before it has failed.
  paused Whether changes wait.
apps/v1.ReplicaSet Keeps a number of equal pods running. Deployments make them.
apps/v1.StatefulSet Keeps pods running that each have a name and storage of their own.
apps/v1.DaemonSet Keeps one pod running on every node, or on every chosen one.
apps/v1.ControllerRevision One version of what a controller makes.
batch/v1.Job Runs pods until enough of them have succeeded.
batch/v1.JobSpec What a job runs, and when it is done.
  completions How many pods must succeed.
  parallelism How many run at once.
  backoffLimit Failures before the job has failed.
  activeDeadlineSeconds How long it may take at most.
  ttlSecondsAfterFinished How long it is kept afterwards.
  template What the pods are made from.
batch/v1.CronJob Makes a job again and again.
batch/v1.CronJobSpec When jobs are made, and from what.
  schedule When, in the five fields of cron.
  timeZone Where that time is; the controller's if absent.
  concurrencyPolicy What happens when the last one still runs: Allow, Forbid or Replace.
  suspend Whether it rests.
  jobTemplate What the jobs are made from.
networking.k8s.io/v1.Ingress Leads requests from outside to services, by host and path.
networking.k8s.io/v1.NetworkPolicy Who may talk to some pods, and to whom they may.
rbac.authorization.k8s.io/v1.Role What may be done in a namespace.
rbac.authorization.k8s.io/v1.ClusterRole What may be done in the whole cluster.
rbac.authorization.k8s.io/v1.RoleBinding Who has a role in a namespace.
rbac.authorization.k8s.io/v1.ClusterRoleBinding Who has a role in the whole cluster.
rbac.authorization.k8s.io/v1.PolicyRule Verbs on resources or paths that are allowed.
  verbs What may be done: get, list, watch, create, update, patch, delete, or * for all.
  apiGroups Groups of the resources; "" is that of pods and services.
  resources Plurals of the kinds, with /SUBRESOURCE for a part of them.
  resourceNames Only objects with these names.
  nonResourceURLs Paths that are no resources.
storage.k8s.io/v1.StorageClass A sort of storage, and who makes it.
coordination.k8s.io/v1.Lease Who holds something, and since when he has not been heard of.
discovery.k8s.io/v1.EndpointSlice Some of the addresses that a service leads to.
policy/v1.PodDisruptionBudget How many pods of a sort may be taken down on purpose at once.
autoscaling/v2.HorizontalPodAutoscaler Changes the number of pods as their load changes.
scheduling.k8s.io/v1.PriorityClass A name for how important pods are.
apiextensions.k8s.io/v1.CustomResourceDefinition A kind of one's own, and what its objects look like.
`;

const descriptions = read();

/** The sentence for `v1.Pod` or `v1.Pod.spec`; undefined when there is none. */
export function descriptionOf(path: string): string | undefined {
  return descriptions.get(path) ?? descriptions.get(path.slice(path.lastIndexOf('.')));
}

/** All that have a sentence. `.NAME`: a field of that name in any type. */
export function describedPaths(): readonly string[] {
  return [...descriptions.keys()];
}

function read(): ReadonlyMap<string, string> {
  const found = new Map<string, string>();
  let type = '';
  for (const line of text.trim().split('\n')) {
    const [, indent, name, sentence] = must(/^( *)(\S+) ?(.*)$/.exec(line), () => `no description: ${line}`);
    if (indent === '') type = name === '*' ? '' : name!;
    if (sentence !== '') found.set(indent === '' ? type : `${type}.${name}`, sentence!);
  }
  return found;
}
