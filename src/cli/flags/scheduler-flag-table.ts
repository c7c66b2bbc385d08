import { access, leaderElectionOf, monitoring, requests, servingOf } from './component-flag-table.ts';
import { count, duration, list, text, toggle } from './flag.ts';

const configuration = [
  text('config', undefined, 'a KubeSchedulerConfiguration; it says the same as flags, and more'),
  text('kubeconfig', undefined, 'the API server, and who this scheduler is there; without it as a pod'),
  text('master', undefined, 'another API server than the kubeconfig names'),
  text(
    'policy',
    undefined,
    'drydock’s own: schedule by this policy, one of those that `drydock policy list` names',
  ),
  text('write-config-to', undefined, 'write the configuration, and end', {
    refused: 'what a file leaves out is as in kube-scheduler: there is nothing to write',
  }),
  ...requests,
  duration('pod-max-in-unschedulable-pods-duration', '5m', 'when a pod that nothing helped is tried anew', {
    moot: 'it is tried after five minutes',
    unless: '5m',
  }),
  list('feature-gates', undefined, 'NAME=true|false,… of Kubernetes’ features', {
    moot: 'each feature is as in kube-scheduler 1.36 by default',
  }),
  list('emulated-version', undefined, 'behave as an older version', { moot: 'there is one version' }),
  toggle('emulation-forward-compatible', false, 'newer APIs in an older version', {
    moot: 'there is one version',
  }),
] as const;

const decisions = [
  text('decision-log', undefined, 'drydock’s own: write every decision to this file, a JSON line for each'),
  count('decision-log-maxsize', '100', 'megabytes of that file; one older file is kept'),
  text(
    'recording',
    undefined,
    'drydock’s own: write all that the scheduler hears to this file, so that `drydock bench again` can decide the same once more',
  ),
  count('recording-maxsize', '1000', 'megabytes of that file; then it ends'),
] as const;

/** The flags of kube-scheduler 1.36, plus a few of drydock's own. flag.ts describes the levels of support. */
export const flagGroups = [
  { title: 'Configuration:', flags: configuration },
  { title: 'Decisions:', flags: decisions },
  { title: 'Leader election:', flags: leaderElectionOf('kube-scheduler') },
  { title: 'Serving:', flags: servingOf('kube-scheduler', 10_259) },
  { title: 'Who may read:', flags: access },
  { title: 'Logs and metrics:', flags: monitoring },
] as const;

export type FlagName = (typeof flagGroups)[number]['flags'][number]['name'];
