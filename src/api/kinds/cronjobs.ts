import type { FieldError } from '../validation/field-error.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { parseSchedule } from '../jobs/schedule.ts';
import { checkJobSpec } from '../jobs/spec.ts';
import { isTimeZone } from '../jobs/time-zones.ts';
import { jobWarnings } from '../jobs/warnings.ts';
import { listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { selectorText } from '../meta/label-selector.ts';
import { dnsSubdomainProblems } from '../validation/names.ts';
import { defaultTemplate, nameWarnings } from '../pods/template.ts';
import type { Resource } from '../meta/resource.ts';
import { ageOf, containersTexts, nameOf, none, sinceText } from './cells.ts';
import { define, withParts } from './define.ts';

/** A CronJob creates Jobs on a schedule. */
export const cronJobs: Resource = define('batch/v1', 'cronjobs', {
  subresources: ['status'],
  cells(object, nowMillis) {
    const { schedule, timeZone, suspend, jobTemplate } = mapOf(object['spec']);
    const { active, lastScheduleTime } = mapOf(object['status']);
    const job = mapOf(mapOf(jobTemplate)['spec']);
    return [
      nameOf(object),
      textOf(schedule),
      timeZone === undefined ? none : textOf(timeZone),
      suspend === true ? 'True' : 'False',
      listOf(active).length,
      lastScheduleTime === undefined ? none : sinceText(lastScheduleTime, nowMillis),
      ageOf(object, nowMillis),
      ...containersTexts(mapOf(mapOf(job['template'])['spec'])),
      selectorText(job['selector']) || none,
    ];
  },
  nameProblems: dnsSubdomainProblems,
  countsGenerations: true,
  defaults: defaultCronJob,
  newStatus: () => ({}),
  validateCreate(object) {
    const errors = new FieldErrors();
    const spec = mapOf(object['spec']);
    checkSpec(spec, undefined, errors);
    const { name } = mapOf(object['metadata']);
    if (textOf(name).length > nameMaxLength)
      errors.invalid('metadata.name', `must be no more than ${nameMaxLength} characters`, name);
    return errors.list;
  },
  validateUpdate(object, old): readonly FieldError[] {
    const errors = new FieldErrors();
    checkSpec(mapOf(object['spec']), mapOf(old['spec']), errors);
    return errors.list;
  },
  warnings(object, old) {
    const metadata = mapOf(object['metadata']);
    const { schedule, jobTemplate } = mapOf(object['spec']);
    const isChanged = old === undefined || metadata['generation'] !== mapOf(old['metadata'])['generation'];
    return [
      ...(old === undefined ? nameWarnings(metadata['name'], 'Pod names and hostnames') : []),
      ...(isChanged ? jobWarnings(mapOf(mapOf(jobTemplate)['spec']), 'spec.jobTemplate.spec') : []),
      ...(old !== undefined && textOf(schedule).includes('TZ') ? [zoneWarning] : []),
    ];
  },
});

/** Job names are 11 characters longer, and must be valid label values. */
const nameMaxLength = 52;

const zoneWarning =
  'cannot use TZ or CRON_TZ in spec.spec.schedule, use timeZone instead, see https://kubernetes.io/docs/concepts/workloads/controllers/cron-jobs/ for more details';

function defaultCronJob(object: JsonMap): JsonMap {
  const spec = mapOf(object['spec']);
  const jobTemplate = mapOf(spec['jobTemplate']);
  const job = mapOf(jobTemplate['spec']);
  return withParts(object, {
    spec: {
      suspend: false,
      successfulJobsHistoryLimit: 3,
      failedJobsHistoryLimit: 1,
      ...spec,
      concurrencyPolicy: textOf(spec['concurrencyPolicy']) || 'Allow',
      jobTemplate: {
        ...jobTemplate,
        spec: { ...job, template: defaultTemplate(job['template']) },
      },
    },
  });
}

/** On update, `old` is the previous spec, whose time zone settings remain allowed. */
function checkSpec(spec: JsonMap, old: JsonMap | undefined, errors: FieldErrors): void {
  const { timeZone } = spec;
  const schedule = textOf(spec['schedule']);
  if (schedule === '') errors.required('spec.schedule');
  else checkSchedule(schedule, timeZone, textOf(old?.['schedule']).includes('TZ'), errors);
  errors.notNegative('spec.startingDeadlineSeconds', spec['startingDeadlineSeconds']);
  if (timeZone !== undefined && timeZone !== old?.['timeZone']) checkTimeZone(textOf(timeZone), errors);
  errors.oneOf('spec.concurrencyPolicy', spec['concurrencyPolicy'], ['Allow', 'Forbid', 'Replace']);
  const job = mapOf(mapOf(spec['jobTemplate'])['spec']);
  checkJobSpec(job, 'spec.jobTemplate.spec', errors);
  if (job['selector'] !== undefined) {
    const detail = '`selector` will be auto-generated';
    errors.invalid('spec.jobTemplate.spec.selector', detail, job['selector']);
  }
  if (job['manualSelector'] === true)
    errors.notSupported('spec.jobTemplate.spec.manualSelector', true, ['nil', 'false']);
  for (const field of ['successfulJobsHistoryLimit', 'failedJobsHistoryLimit'])
    errors.notNegative(`spec.${field}`, spec[field]);
}

function checkSchedule(schedule: string, zone: unknown, mayHaveZone: boolean, errors: FieldErrors): void {
  const parsed = parseSchedule(schedule);
  if (!parsed.ok) errors.invalid('spec.schedule', parsed.error, schedule);
  if (!schedule.includes('TZ')) return;
  if (!mayHaveZone) {
    const detail = 'cannot use TZ or CRON_TZ in schedule, use timeZone field instead';
    errors.invalid('spec.schedule', detail, schedule);
  } else if (zone !== undefined) {
    const detail = 'cannot use both timeZone field and TZ or CRON_TZ in schedule';
    errors.invalid('spec.schedule', detail, schedule);
  }
}

const zonePart = /^(?!-|\.\.?$)[\w.\-+]{1,14}$/;

function checkTimeZone(zone: string, errors: FieldErrors): void {
  const path = 'spec.timeZone';
  if (zone === '') {
    errors.invalid(path, 'timeZone must be nil or non-empty string', zone);
    return;
  }
  const isLocal = zone.toLowerCase() === 'local';
  const isWellFormed = zone.split('/').every((part) => zonePart.test(part));
  if (isLocal) {
    const detail = 'timeZone must be an explicit time zone as defined in https://www.iana.org/time-zones';
    errors.invalid(path, detail, zone);
  }
  if (!isWellFormed || (zone !== 'Local' && !isTimeZone(zone)))
    errors.invalid(path, `unknown time zone ${zone}`, zone);
}
