/** Turns the warnings that may stand for a failure into gaps, because the test could not decide them. */

import { hasTrait, type CauseName } from '../../cluster/causes/table.ts';
import { testGap, type Untested } from './coverage.ts';
import { culpritLabel, findingId, type Finding } from './finding.ts';

/** If the manifests suggest one of these failures, the runs still assume that it does not happen. */
const assumedAbsent = new Set<CauseName>(['probe-kills-start', 'port-clash', 'job-sidecar']);

/** Reports whether a finding is a lasting failure that is only a warning because it rests on a guess. */
export function isGuessedFailure(finding: Finding): boolean {
  return finding.isAccepted !== true && restsOnGuess(finding);
}

function restsOnGuess({ guess, stall, cause }: Finding): boolean {
  const isBroken =
    hasTrait(cause, 'broken-route') || /^(?:probe-port|unknown-host|stale-address)$/.test(cause);
  return guess !== undefined && (isBroken || stall === 'start' || stall === 'response');
}

/** A gap is accepted if its finding is. */
export function undecidedGaps(findings: readonly Finding[]): readonly Untested[] {
  return findings.flatMap((finding) => {
    const { cause, culprit, severity, seed, isAccepted, isExisting } = finding;
    const isSuspected = restsOnGuess(finding) || (assumedAbsent.has(cause) && seed === undefined);
    if (severity !== 'warning' || (!isSuspected && cause !== 'unknown')) return [];
    const subject = culprit === undefined ? 'the application' : culpritLabel(culprit);
    return {
      ...testGap('finding', {
        id: `${findingId('untested', culprit)}/${cause}`,
        ...(isSuspected
          ? {
              subject: `The test could not decide whether ${subject} works`,
              cause: `of the warning ${cause}`,
              remedy: 'correct the manifest, or state the fact in --behaviours',
            }
          : {
              subject: `Requests to ${subject} failed for an unknown cause`,
              remedy: 'inspect the run with its replay command',
            }),
      }),
      ...(isAccepted && { isAccepted }),
      ...(isExisting && { isExisting }),
    };
  });
}
