/** Descriptions of table columns by column name, which are served in `Table.columnDefinitions`. */

const text = `
Access Modes: the ways in which the volume can be mounted
Active: the number of Jobs that are running
Address: the addresses of the load balancer
AddressType: the type of the addresses in this slice
Age: the time since the object was created
Allowed Disruptions: the number of pods that can currently be evicted
AllowVolumeExpansion: whether volumes of this class can be expanded
AttachRequired: whether volumes must be attached before they are mounted
Attached: whether the volume is attached
Attacher: the driver that attaches the volume
Available: the number of available replicas, or whether the API service is available
CIDRs: the CIDRs from which Service addresses are allocated
Capacity: the storage capacity
Claim: the claim that the volume is bound to
Class: the name of the IngressClass
Cluster-IP: the virtual IP address of the Service in the cluster
Completions: the number of succeeded pods out of the number required
Condition: whether the request is pending, approved, denied, failed or issued
Container-Runtime: the name and version of the container runtime
Containers: the names of the containers
Controller: the controller that implements the class or owns the object
Count: the number of times that the event has occurred
Created At: the time at which the object was created
Current: the current number of pods
Data: the number of data entries
Desired: the desired number of pods
DistinguisherMethod: how requests are divided into flows
Driver: the name of the driver
DriverName: the name of the CSI driver
Drivers: the number of CSI drivers registered on the node
Duration: how long the Job ran, or has been running
Endpoints: the addresses of the endpoints
Error: the error that the health check returned
External-IP: the addresses that are reachable from outside the cluster
First Seen: the time since the event first occurred
Global-Default: whether the class applies to pods that specify no priority class
Groups: the groups that the role is granted to
HandSize: the number of queues that shuffle sharding assigns to a flow
Handler: the name of the handler in the container runtime
Holder: the identity of the current lease holder
Hosts: the host names that the rules match
IP: the IP address of the pod
Images: the images of the containers
Internal-IP: the IP address of the node within the cluster
Kernel-Version: the kernel version of the node
Last Schedule: the time since a Job was last scheduled
Last Seen: the time since the event last occurred
Limit: the usage and the quota for resource limits
MatchingPrecedence: the order in which flow schemas are matched, lowest first
Max Unavailable: the maximum number of pods that may be unavailable
MaxPods: the upper limit for the number of replicas
Message: a human-readable description
Min Available: the minimum number of pods that must be available
MinPods: the lower limit for the number of replicas
MissingPL: whether the referenced priority level does not exist
Modes: the volume lifecycle modes that the driver supports
Mutations: the number of mutations in the policy
Name: the name of the object, unique among objects of its kind in the namespace
Node: the name of the node
Node Selector: the labels that select the eligible nodes
Nominated Node: the node on which pods are being preempted for this pod
NominalConcurrencyShares: the share of the concurrency limit that the priority level receives
OS-Image: the operating system image of the node
Object: the object that the event is about
PV: the PersistentVolume to attach
ParamKind: the kind of the parameter resource of the policy
ParamRef: the parameter resource that the binding passes to the policy
Parameters: the resource that holds the configuration of the class
ParentRef: the object that the address is allocated to
Pod Labels: the labels of pods created from the template
Pod-Selector: the selector for the pods that the policy applies to
PodInfoOnMount: whether the driver receives pod information when it mounts a volume
PolicyName: the name of the bound policy
Pool: the resource pool that the devices belong to
Port(s): the ports that the Service exposes
Ports: the exposed ports
PreemptionPolicy: whether pods of this class can preempt pods of lower priority
PriorityLevel: the priority level that matching requests are assigned to
Provisioner: the provisioner that creates volumes of this class
QueueLengthLimit: the maximum number of requests that can wait in one queue
Queues: the number of queues
Readiness Gates: the number of satisfied readiness gates out of the total
Ready: the number of ready containers or replicas
Reason: a brief machine-readable reason
Reclaim Policy: what happens to the volume when its claim is deleted
ReclaimPolicy: what happens to volumes of this class when their claims are deleted
Reference: the workload that is scaled
Replicas: the current number of replicas
Request: the usage and the quota for resource requests
RequestedDuration: the requested validity period of the certificate
Requestor: the user that created the request
RequiresRepublish: whether the driver needs mounted volumes to be republished periodically
Restarts: the number of container restarts, and the time since the last one
Revision: the revision number of the data
Role: the role that the binding grants
Roles: the roles of the node
Schedule: the schedule in cron format
Selector: the label selector for the pods
Service: the Service that serves the API group, or Local
ServiceAccounts: the service accounts that the role is granted to
SignerName: the signer that is requested to issue the certificate
Source: the component that reported the event
State: a summary of the allocation state of the claim
Status: a summary of the status of the object
StorageCapacity: whether the scheduler considers the storage capacity that the driver reports
StorageClass: the StorageClass of the volume
StorageClassName: the StorageClass that the capacity applies to
Subobject: the part of the object that the event is about
Suspend: whether the creation of new Jobs is suspended
Targets: the current and target value of each metric
Timezone: the time zone of the schedule
TokenRequests: the audiences of the service account tokens that the driver receives
Type: the type of the object
Up-to-date: the number of pods that run the current template
Users: the users that the role is granted to
Validations: the number of validations in the policy
Value: the priority of pods of this class; higher values are scheduled first
Version: the version of the kubelet
Volume: the volume that the claim is bound to
VolumeAttributesClass: the VolumeAttributesClass of the volume
VolumeBindingMode: when volumes are provisioned and bound
VolumeMode: whether the volume is a file system or a raw block device
Webhooks: the number of webhooks in the configuration
`;

const descriptions: ReadonlyMap<string, string> = new Map(
  text
    .trim()
    .split('\n')
    .map((line) => {
      const colon = line.indexOf(': ');
      return [line.slice(0, colon), line.slice(colon + 2)];
    }),
);

/** Returns the description of a column, without a final period, or its name if it has no description. */
export function columnDescription(name: string): string {
  return descriptions.get(name) ?? name;
}
