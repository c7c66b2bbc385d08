import { must } from '../../base/assert.ts';

/**
 * The descriptions that `kubectl explain` shows. An unindented line describes a type, and the indented lines
 * below it describe its fields. The fields under `*` apply to every type that does not override them.
 */
const text = `
*
  apiVersion APIVersion defines the API group and version that this object is written in, such as v1 or apps/v1.
  kind The kind of the object, in CamelCase.
  metadata Standard object's metadata: the name, labels, annotations, owners and other fields common to all kinds.
  items The items in the list.
  spec The desired state of the object.
  status The most recently observed state of the object.
  conditions The latest observations of the object's state, each with the time of its last transition.
  observedGeneration The metadata.generation that this status was computed from.
  lastTransitionTime When the condition last changed from one status to another.
meta/v1.ObjectMeta The metadata that every persisted object has.
  name The name of the object, unique among objects of its kind in the namespace. Cannot be updated.
  generateName A prefix from which the server generates a unique name if name is not set.
  namespace The namespace within which the name is unique. Empty for cluster-scoped objects. Cannot be updated.
  uid A server-generated identifier that distinguishes this object from earlier and later objects with the same name. Read-only.
  resourceVersion An opaque version that changes with every write. An update that includes it fails with a conflict if the object has changed since.
  generation A sequence number that increases when the desired state changes. Read-only.
  creationTimestamp CreationTimestamp is a timestamp that the API server sets when it creates the object. Read-only.
  deletionTimestamp The time after which the object is removed, once its finalizers are empty. Set by the server on graceful deletion. Read-only.
  deletionGracePeriodSeconds Seconds that the object has to terminate gracefully. Set together with deletionTimestamp. Read-only.
  labels Key-value pairs that organize objects and that label selectors match on.
  annotations Key-value pairs in which tools and users store arbitrary metadata. Selectors cannot match on them.
  ownerReferences The objects that own this object. It is garbage collected when all of its owners have been deleted.
  finalizers Identifiers of components that must clean up before the object is removed. Deletion completes when the list is empty.
  managedFields Records which field manager owns which fields, for server-side apply.
meta/v1.ListMeta The metadata that every list has.
  resourceVersion The version at which the list was read. Start a watch from it to receive later changes.
  continue An opaque token that requests the next page of the list. Empty on the last page.
  remainingItemCount The number of items after this page, if the server knows it.
meta/v1.OwnerReference Identifies an owner of an object. The owner must be in the same namespace or cluster-scoped.
  controller If true, the owner is the controller that manages the object.
  blockOwnerDeletion If true, foreground deletion of the owner waits until this object has been deleted.
meta/v1.LabelSelector A query over labels. An object matches if it satisfies both matchLabels and matchExpressions.
  matchLabels Labels that an object must have, with exactly these values.
  matchExpressions Requirements that must all hold. Each has a key, values and an operator: In, NotIn, Exists or DoesNotExist.
meta/v1.Status The result of a request that returns no other object.
  status The outcome of the request: Success or Failure.
  message A human-readable description of the outcome.
  reason A machine-readable reason for the failure.
  details Additional data about the failure, such as the object and fields concerned.
  code The HTTP status code of the response.
v1.Pod A group of containers that run together on one node and share a network namespace.
v1.PodSpec The desired state of a pod: its containers, volumes and scheduling constraints.
  containers The containers that the pod runs. There must be at least one, and none can be added or removed later.
  initContainers Containers that run in order before the regular containers start. Each must succeed first, unless its restartPolicy is Always (a sidecar).
  ephemeralContainers Containers added to a running pod for debugging, through the ephemeralcontainers subresource.
  volumes Volumes that the containers of the pod can mount.
  restartPolicy When to restart a container that has exited: Always, OnFailure or Never. Defaults to Always.
  terminationGracePeriodSeconds Seconds that the pod has to terminate gracefully before its processes are killed. Defaults to 30.
  activeDeadlineSeconds Seconds after its start time at which the pod is marked as failed and its containers are killed.
  nodeName The node that the pod is bound to. Usually set by the scheduler.
  nodeSelector Labels that a node must have for the pod to be scheduled onto it.
  serviceAccountName The name of the ServiceAccount that the pod runs as.
  hostNetwork If true, the pod uses the network namespace of its node. Defaults to false.
  hostname The hostname of the pod. Defaults to the name of the pod.
  affinity Scheduling constraints of the pod: node affinity, pod affinity and pod anti-affinity.
  tolerations Tolerations of the pod. A toleration allows scheduling onto a node with a matching taint.
  topologySpreadConstraints Constraints on how a group of pods is spread across topology domains such as zones or nodes.
  schedulerName The name of the scheduler that places the pod. Defaults to default-scheduler.
  priorityClassName The name of the PriorityClass that determines the priority of the pod.
  priority The priority of the pod, which admission sets from priorityClassName. Pods with a higher value can preempt it.
  securityContext Pod-level security settings, such as user and group IDs. The securityContext of a container takes precedence.
  imagePullSecrets Secrets in the same namespace that hold registry credentials for pulling the images of the pod.
  dnsPolicy How the pod resolves DNS names: ClusterFirst, ClusterFirstWithHostNet, Default or None. Defaults to ClusterFirst.
  dnsConfig Name servers, search domains and resolver options to merge into the configuration that dnsPolicy generates.
  hostAliases Entries to add to the /etc/hosts file of the pod.
  readinessGates Additional pod conditions that must be True before the pod is ready.
  runtimeClassName The name of the RuntimeClass that selects the container runtime configuration for the pod.
v1.PodStatus The most recently observed state of a pod.
  phase The stage of the pod's lifecycle: Pending, Running, Succeeded, Failed or Unknown.
  podIP The IP address of the pod. Empty until one is allocated.
  podIPs The IP addresses of the pod, at most one per IP family. The first equals podIP.
  hostIP The IP address of the node that the pod is assigned to.
  startTime The time at which the kubelet accepted the pod, before it pulled any images.
  containerStatuses The status of each regular container in the pod.
  qosClass The quality of service class, derived from requests and limits: Guaranteed, Burstable or BestEffort.
  reason A brief CamelCase reason for the state of the pod, such as Evicted.
  message A human-readable explanation of the state of the pod.
v1.Container A single application container in a pod.
  name The name of the container, a DNS label that is unique within the pod. Cannot be updated.
  image The name of the container image.
  imagePullPolicy When to pull the image: Always, IfNotPresent or Never. Defaults to Always for the tag latest, and to IfNotPresent otherwise.
  command The entrypoint, which is not run in a shell. Defaults to the ENTRYPOINT of the image.
  args Arguments to the entrypoint. Defaults to the CMD of the image.
  workingDir The working directory of the container. Defaults to that of the image.
  env Environment variables to set in the container.
  envFrom ConfigMaps and Secrets whose keys all become environment variables. Variables in env take precedence.
  ports Ports that the container exposes. A port that is not listed here is still reachable.
  resources The compute resources that the container requests, and its limits.
  volumeMounts Pod volumes to mount into the file system of the container.
  livenessProbe A periodic health check. The container is restarted if it fails.
  readinessProbe A periodic readiness check. The pod is removed from Service endpoints while it fails.
  startupProbe A check that the container has started. No other probe runs until it succeeds, and the container is restarted if it fails.
  lifecycle Hooks that run after the container starts and before it is stopped.
  securityContext Security settings of the container, such as its user and capabilities. They override those of the pod.
  stdin If true, the container has an open standard input. Defaults to false.
  tty If true, the container is allocated a terminal. Requires stdin. Defaults to false.
v1.ContainerPort A network port of a container.
  containerPort The port number on the IP address of the pod, from 1 to 65535.
  hostPort The port number on the node that is forwarded to containerPort.
  protocol The protocol of the port: TCP, UDP or SCTP. Defaults to TCP.
v1.EnvVar An environment variable of a container.
  value The value of the variable. $(NAME) expands to the value of a previously defined variable.
  valueFrom The source of the value, such as a Secret key or a pod field. Cannot be combined with value.
v1.Probe A health check that the kubelet performs on a container.
  httpGet Probes with an HTTP GET request. A status code from 200 to 399 is a success.
  tcpSocket Probes by opening a TCP connection.
  exec Probes by running a command in the container. Exit code 0 is a success.
  grpc Probes with the gRPC health checking protocol.
  initialDelaySeconds Seconds to wait after the container starts before the first probe.
  periodSeconds Seconds between probes. Defaults to 10.
  timeoutSeconds Seconds after which a probe times out. Defaults to 1.
  successThreshold Consecutive successes needed for the probe to pass after it has failed. Defaults to 1.
  failureThreshold Consecutive failures after which the probe has failed. Defaults to 3.
v1.ResourceRequirements Requests and limits for compute resources.
  requests The minimum amount of each resource. The scheduler uses requests to choose a node.
  limits The maximum amount of each resource that may be used.
v1.Volume A named volume that the containers of a pod can mount.
v1.VolumeMount A mount of a volume in a container.
  mountPath The path in the container at which the volume is mounted.
  subPath The path within the volume to mount. Defaults to the root of the volume.
  readOnly If true, the volume is mounted read-only. Defaults to false.
v1.Service A stable name and virtual IP address for a set of pods.
v1.ServiceSpec The desired state of a Service: the pods that it selects and how it is exposed.
  selector Routes traffic to pods with these labels. If empty, the endpoints must be managed externally.
  ports The ports that the Service exposes.
  type How the Service is exposed: ClusterIP, NodePort, LoadBalancer or ExternalName. Defaults to ClusterIP.
  clusterIP The virtual IP address of the Service, allocated automatically if empty. None creates a headless Service.
  externalIPs Additional IP addresses on which nodes accept traffic for the Service. Kubernetes does not manage them.
  externalName The DNS name that is returned as a CNAME record for the Service. Requires the type ExternalName.
  sessionAffinity ClientIP routes all connections from one client address to the same pod. Defaults to None.
v1.ServicePort A port that a Service exposes.
  port The port number on the Service.
  targetPort The number or name of the port on the selected pods. Defaults to the value of port.
  nodePort The port on every node for a Service of type NodePort or LoadBalancer. Allocated automatically if not set.
v1.ConfigMap Configuration data for pods, stored as key-value pairs.
  data Configuration values that are UTF-8 text.
  binaryData Binary configuration values, encoded in base64. The keys must not overlap with those of data.
  immutable If true, the data cannot be updated. The metadata can still be changed.
v1.Secret Sensitive data for pods, such as passwords, tokens and keys.
  data The secret values, encoded in base64.
  stringData Secret values as plain text. Write-only: they are merged into data and never returned.
  type The type of the Secret, which determines the keys that it must contain. Defaults to Opaque.
  immutable If true, the data cannot be updated. The metadata can still be changed.
v1.Namespace A scope for the names of objects.
v1.Node A worker machine that runs pods.
v1.NodeSpec The desired state of a node.
  unschedulable If true, no new pods are scheduled onto the node. Defaults to false.
  taints Taints of the node. A taint repels pods that have no matching toleration.
  podCIDR The CIDR from which pods on the node are assigned IP addresses.
  providerID The identifier that the cloud provider assigned to the machine.
v1.NodeStatus The most recently observed state of a node.
  capacity The total resources of the node.
  allocatable The resources of the node that are available for scheduling pods. Defaults to capacity.
  addresses The addresses at which the node is reachable.
  nodeInfo Identifiers of the node, and the versions of its operating system, container runtime and kubelet.
  images The container images that are present on the node.
v1.Event A report of something that happened to an object. Events are deleted after one hour by default.
v1.ServiceAccount An identity with which processes in pods authenticate to the API server.
v1.PersistentVolume A storage resource of the cluster whose lifecycle is independent of any pod.
v1.PersistentVolumeClaim A request for storage, which is bound to a matching PersistentVolume.
v1.ReplicationController Keeps a specified number of pod replicas running. Prefer a Deployment.
v1.Endpoints The addresses that implement a Service. Deprecated in favor of EndpointSlice.
v1.ResourceQuota Limits the total resource consumption of a namespace.
v1.LimitRange Sets minimum, maximum and default resources for each pod, container or claim in a namespace.
v1.PodTemplateSpec The metadata and spec of the pods that are created from a template.
apps/v1.Deployment Manages ReplicaSets to run a number of identical pods and to roll out updates to them.
apps/v1.DeploymentSpec The desired state of a Deployment.
  replicas The desired number of pods. Defaults to 1.
  selector A label selector for the pods of the Deployment. Must match the labels of the template. Cannot be updated.
  template The template from which pods are created.
  strategy How old pods are replaced by new ones: RollingUpdate or Recreate.
  minReadySeconds Seconds for which a new pod must be ready before it is considered available. Defaults to 0.
  revisionHistoryLimit The number of old ReplicaSets to retain for rollback. Defaults to 10.
  progressDeadlineSeconds Seconds without progress after which a rollout is reported as failed. Defaults to 600.
  paused If true, changes to the template do not start a rollout.
apps/v1.ReplicaSet Keeps a specified number of pod replicas running. Usually managed by a Deployment.
apps/v1.StatefulSet Manages a set of pods that each have a stable network identity and their own storage.
apps/v1.DaemonSet Runs one copy of a pod on every eligible node.
apps/v1.ControllerRevision An immutable snapshot of state, which StatefulSets and DaemonSets use for updates and rollbacks.
batch/v1.Job Runs pods until a specified number of them have succeeded.
batch/v1.JobSpec The desired state of a Job: the pods that it runs and when it is complete.
  completions The number of pods that must succeed. If not set, the success of any pod completes the Job once all pods have exited.
  parallelism The maximum number of pods that run at the same time. Defaults to 1.
  backoffLimit The number of retries before the Job is marked as failed. Defaults to 6, unless backoffLimitPerIndex is set.
  activeDeadlineSeconds Seconds after its start time at which the Job is terminated and marked as failed.
  ttlSecondsAfterFinished Seconds after which a finished Job is deleted. If not set, the Job is not deleted automatically.
  template The template from which pods are created.
batch/v1.CronJob Creates Jobs on a recurring schedule.
batch/v1.CronJobSpec The desired state of a CronJob: its schedule and the Job to create.
  schedule The schedule, in cron format.
  timeZone The IANA time zone in which the schedule is interpreted. Defaults to the time zone of the controller.
  concurrencyPolicy What to do if the previous Job is still running: Allow, Forbid or Replace. Defaults to Allow.
  suspend If true, no new Jobs are created. Running Jobs are not affected. Defaults to false.
  jobTemplate The template from which Jobs are created.
networking.k8s.io/v1.Ingress Rules that route external HTTP requests to Services by host and path.
networking.k8s.io/v1.NetworkPolicy Specifies the ingress and egress traffic that is allowed for a set of pods.
rbac.authorization.k8s.io/v1.Role A set of permissions within a namespace, which a RoleBinding can grant.
rbac.authorization.k8s.io/v1.ClusterRole A cluster-scoped set of permissions, which a RoleBinding or ClusterRoleBinding can grant.
rbac.authorization.k8s.io/v1.RoleBinding Grants a Role or ClusterRole to users, groups or service accounts within a namespace.
rbac.authorization.k8s.io/v1.ClusterRoleBinding Grants a ClusterRole to users, groups or service accounts across the cluster.
rbac.authorization.k8s.io/v1.PolicyRule Allows a set of verbs on resources or non-resource URLs.
  verbs The allowed verbs, such as get, list, watch, create, update, patch and delete. * means all verbs.
  apiGroups The API groups of the resources. "" is the core group, and * means all groups.
  resources The plural names of the resources, or RESOURCE/SUBRESOURCE for a subresource. * means all resources.
  resourceNames Restricts the rule to objects with these names. If empty, all names are allowed.
  nonResourceURLs URL paths that are not resources, such as /healthz. They apply only through a ClusterRoleBinding.
storage.k8s.io/v1.StorageClass A class of storage, with the provisioner and parameters that create its PersistentVolumes.
coordination.k8s.io/v1.Lease A lock that its holder must renew periodically. Used for leader election and node heartbeats.
discovery.k8s.io/v1.EndpointSlice A subset of the endpoints that implement a Service.
policy/v1.PodDisruptionBudget Limits how many pods of a set can be unavailable at the same time because of voluntary evictions.
autoscaling/v2.HorizontalPodAutoscaler Scales the replica count of a workload automatically, based on metrics.
scheduling.k8s.io/v1.PriorityClass Maps a priority class name to an integer pod priority.
apiextensions.k8s.io/v1.CustomResourceDefinition Adds a custom resource to the API, and defines its versions and schemas.
`;

const descriptions = parseDescriptions();

/** Returns the description of a type (`v1.Pod`) or a field (`v1.Pod.spec`), if it has one. */
export function descriptionOf(path: string): string | undefined {
  return descriptions.get(path) ?? descriptions.get(path.slice(path.lastIndexOf('.')));
}

/** Returns every path that has a description. `.NAME` stands for a field of that name in any type. */
export function describedPaths(): readonly string[] {
  return [...descriptions.keys()];
}

function parseDescriptions(): ReadonlyMap<string, string> {
  const found = new Map<string, string>();
  let type = '';
  for (const line of text.trim().split('\n')) {
    const [, indent, name, description] = must(
      /^( *)(\S+) ?(.*)$/.exec(line),
      () => `invalid description line: ${line}`,
    );
    if (indent === '') type = name === '*' ? '' : name!;
    if (description !== '') found.set(indent === '' ? type : `${type}.${name}`, description!);
  }
  return found;
}
