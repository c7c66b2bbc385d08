/** The names and figures that a diagnosis can have. JSON reports contain these keys, so they must not change. */
export type Details = Readonly<{
  /** Set if the diagnosis rests on something that the manifests do not state. */
  assumed: boolean;
  /** The field to change, if it is not the one in the table of causes. */
  field: string;
  /** Set if the object that the culprit refers to does not exist. */
  isMissing: boolean;

  // Containers
  container: string;
  probe: string;
  imagePullPolicy: string;
  /** The memory that the container used. */
  bytes: number;
  startMillis: number;
  /** The time that the container needs to shut down. */
  neededMillis: number;
  /** The time for which a preStop hook should sleep. */
  seconds: number;

  // Replicas and their placement
  replicas: number;
  hasSharedDisk: boolean;
  topologyKey: string;
  constraint: string;
  priority: number;
  /** Whether a toleration has no time limit. */
  isUnlimited: boolean;
  budget: string;
  budgets: number;
  /** A budget of the same namespace that selects no pod, as `objectLabel` names it. */
  unusedBudget: string;
  /** The resources of a quota that were exceeded, separated by commas. */
  exceeded: string;
  /** The replicas before and after a manifest was applied, and whether it has that field. */
  before: number;
  after: number;
  isWritten: boolean;
  /** The pods that had to be up, those that were, and the cause that stopped the others. */
  needed: number;
  available: number;
  trigger: string;

  // Workloads, as `objectLabel` names them. `from` can also be a route.
  workload: string;
  rival: string;
  stray: string;
  intended: string;
  from: string;
  to: string;

  // Routes
  service: string;
  dependency: string;
  host: string;
  port: number | string;
  targetPort: number | string;
  /** The port numbers of a Service, and those that its pods declare, separated by commas. */
  ports: string;
  declared: string;
  direction: 'Ingress' | 'Egress';
  dnsPolicy: string;
  webhook: string;
  experiment: string;

  // Jobs
  runningMax: number;
  condition: string;
}>;

export type DetailKey = keyof Details;
