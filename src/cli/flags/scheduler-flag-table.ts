import {
  delegatedAuthFlags,
  leaderElectionFlags,
  monitoringFlags,
  apiClientFlags,
  servingFlags,
} from './component-flag-table.ts';
import { count, duration, list, text, toggle } from './flag.ts';
import { policySyntaxHelp } from './policy-option.ts';

const configuration = [
  text('config', undefined, 'KubeSchedulerConfiguration file; flags override its values'),
  text(
    'kubeconfig',
    undefined,
    "kubeconfig file with the API server's address and credentials; if unset, $KUBECONFIG or the in-cluster configuration is used",
  ),
  text('context', undefined, 'kubeconfig context to use instead of its current-context (drydock only)'),
  text('master', undefined, 'address of the API server; overrides the kubeconfig'),
  text('policy', undefined, `scheduling policy: ${policySyntaxHelp} (drydock only)`),
  text(
    'time-scale',
    undefined,
    "run a queue policy's clock this many times as fast as real time, to replay a trace (drydock only)",
  ),
  text('write-config-to', undefined, 'write the configuration to this file and exit', {
    unsupported: 'not supported; omitted fields have the same defaults as in kube-scheduler',
  }),
  ...apiClientFlags,
  duration(
    'pod-max-in-unschedulable-pods-duration',
    '5m',
    'maximum time before an unschedulable pod is retried',
    {
      ignored: 'unschedulable pods are always retried after five minutes',
      acceptedValue: '5m',
    },
  ),
  list('feature-gates', undefined, 'feature gates, as NAME=true|false pairs', {
    ignored: 'every feature gate has its kube-scheduler 1.36 default',
  }),
  list('emulated-version', undefined, 'older Kubernetes version to emulate', {
    ignored: 'version emulation is not supported',
  }),
  toggle('emulation-forward-compatible', false, 'enable APIs that are newer than the emulated version', {
    ignored: 'version emulation is not supported',
  }),
] as const;

const decisions = [
  text('decision-log', undefined, 'file to log every scheduling decision to, as JSON lines (drydock only)'),
  count(
    'decision-log-maxsize',
    '100',
    'size in megabytes at which the decision log is rotated; one previous file is retained',
  ),
  text(
    'recording',
    undefined,
    'file to record all scheduler inputs to, so that `drydock bench replay-recording` can replay the decisions (drydock only)',
  ),
  count('recording-maxsize', '1000', 'size in megabytes at which recording stops'),
] as const;

/** The flags of kube-scheduler 1.36, plus a few of drydock's own. flag.ts describes the levels of support. */
export const flagGroups = [
  { title: 'Configuration:', flags: configuration },
  { title: 'Decisions:', flags: decisions },
  { title: 'Leader election:', flags: leaderElectionFlags('kube-scheduler') },
  { title: 'Serving:', flags: servingFlags('kube-scheduler', 10_259) },
  { title: 'Authentication and authorization:', flags: delegatedAuthFlags },
  { title: 'Logs and metrics:', flags: monitoringFlags },
] as const;

export type FlagName = (typeof flagGroups)[number]['flags'][number]['name'];
