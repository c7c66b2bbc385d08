/**
 * Verifies remedies. Each round applies all patches together and repeats their runs. Only a round in which every
 * patched finding is gone and no run is worse verifies its patches, so that exactly this set has been tested.
 */

import { equalJson } from '../../../src/api/formats/json.ts';
import { mergeFindings } from '../findings/run-findings.ts';
import { blamedWorkload } from '../findings/classify.ts';
import type { Finding, Remedy } from '../findings/finding.ts';
import type { TestPlan } from '../plan-application.ts';
import type { Change, Draft } from './draft.ts';
import { objectionTo } from './harm.ts';
import type { ConditionalPatch } from './patch.ts';
import { patches } from './patches.ts';
import { replicaPatches } from './replica-patches.ts';
import { routePatches } from './route-patches.ts';

const roundsMax = 6;
/** Later rounds only remove patches, so that the rest can still be verified. */
const growingRoundsMax = 4;
/** Any patch shifts the timing of a run, so an outage is worse only if it grows by this factor and this time. */
const noise = { factor: 1.25, millis: 10_000, unpatchedMillis: 30_000 };

export interface RunResult {
  readonly findings: readonly Finding[];
  /** The longest outage of each Service and workload, by `Kind namespace/name`, including unavoidable ones. */
  readonly outageMillis: ReadonlyMap<string, number>;
}

export interface Results {
  readonly findings: readonly Finding[];
  readonly runs: ReadonlyMap<number, RunResult>;
}

export interface Verifier {
  readonly plan: TestPlan;
  newDraft(): Draft;
  /** Reports whether a finding gets no patch. */
  isExcluded?(finding: Finding): boolean;
  /** Repeats the runs of the `patched` findings. Returns undefined if the draft is invalid, or drydock itself failed. */
  test(draft: Draft, patched: readonly Finding[]): Promise<Results | undefined>;
}

export interface Verification {
  readonly rounds: number;
  /** The verified remedies, by the ID of their finding. */
  readonly remedies: ReadonlyMap<string, Remedy>;
  /** The IDs of the findings for which a patch failed. */
  readonly refuted: ReadonlySet<string>;
  /** The findings that appear only once others are patched. */
  readonly followUps: readonly Finding[];
  /** The findings of the test with the verified patches. */
  readonly remaining: readonly Finding[];
  readonly changes: readonly Change[];
}

/** A finding, and its patches that have not failed. The first is being tried. */
interface Attempt {
  readonly finding: Finding;
  readonly candidates: readonly { readonly patch: ConditionalPatch; readonly text: string }[];
}

export function verifyRemedies(before: Results, verifier: Verifier): Promise<Verification> {
  return new RemedySearch(before, verifier).run();
}

class RemedySearch {
  readonly #before: Results;
  readonly #verifier: Verifier;
  readonly #refuted = new Set<string>();
  /** The findings that were hidden because the application never served. They stand even if no patch is verified. */
  readonly #uncovered: Finding[] = [];
  #attempts: readonly Attempt[];
  #rounds = 0;

  constructor(before: Results, verifier: Verifier) {
    this.#before = before;
    this.#verifier = verifier;
    this.#attempts = this.#attemptsFor(before.findings);
  }

  async run(): Promise<Verification> {
    while (this.#rounds < roundsMax && this.#attempts.some(({ finding }) => !this.#isNew(finding))) {
      const attempts = this.#attempts;
      const draft = this.#verifier.newDraft();
      for (const { finding, candidates } of attempts)
        apply(candidates[0]!.patch, finding, draft, this.#verifier.plan);
      this.#rounds++;
      const after = await this.#verifier.test(
        draft,
        attempts.map(({ finding }) => finding),
      );
      if (after === undefined) this.#attempts = attempts.slice(0, Math.floor(attempts.length / 2));
      else if (!this.#revise(after)) return this.#result(attempts, after, draft.changes());
    }
    return this.#result([], this.#before, []);
  }

  /** Changes the attempts for the next round. Returns false if this round has verified them. */
  #revise(after: Results): boolean {
    const attempts = this.#attempts;
    const mayGrow = this.#rounds < growingRoundsMax;
    const isAttempted = (one: Finding): boolean => attempts.some(({ finding }) => isSameFault(finding, one));
    const hasPatch = ({ id }: Finding): boolean => attempts.some(({ finding }) => finding.id === id);
    if (this.#rounds === 1) {
      const blind = this.#before.findings.filter(neverServes);
      this.#uncovered.push(
        ...after.findings.filter((one) => blind.some((old) => old.stall === 'start' || areRelated(old, one))),
      );
    }
    const persisting = attempts.filter(({ finding }) => after.findings.some(({ id }) => id === finding.id));
    const worse = regressions(this.#before, after, attempts).filter((one) => !hasPatch(one));
    const masked = attempts.filter(({ finding }) => isMasked(finding, after));
    if (persisting.length + worse.length + masked.length === 0) return false;
    const added = this.#attemptsFor(
      after.findings.filter(
        (one) =>
          mayGrow && !isAttempted(one) && !this.#refuted.has(one.id) && (this.#isNew(one) || hasPatch(one)),
      ),
    );
    const isAdded = ({ id }: Finding): boolean => added.some(({ finding }) => finding.id === id);
    const ineffective = persisting.filter(({ finding }) => !isAdded(finding));
    const harmful = worse
      .filter((one) => !isAdded(one) && !ineffective.some(({ finding }) => areRelated(finding, one)))
      .flatMap((one) => suspectsOf(one, attempts, ineffective.length + added.length > 0));
    // Nothing is worse than an application that never serves, so such a patch is insufficient but not wrong.
    for (const { finding } of [...ineffective, ...harmful.filter((one) => !neverServes(one.finding))])
      this.#refuted.add(finding.id);
    const failed = [...ineffective, ...harmful];
    const dropped = failed.length + added.length > 0 ? failed : masked;
    this.#attempts = [...attempts, ...added].flatMap((attempt) => {
      const { finding, candidates } = attempt;
      if (dropped.includes(attempt))
        return mayGrow && candidates.length > 1 ? { finding, candidates: candidates.slice(1) } : [];
      const isOrphan =
        this.#isNew(finding) &&
        dropped.some((one) => !this.#isNew(one.finding) && areRelated(one.finding, finding));
      return isOrphan ? [] : attempt;
    });
    return true;
  }

  #attemptsFor(findings: readonly Finding[]): readonly Attempt[] {
    return findings
      .filter((one) => one.isAccepted !== true && this.#verifier.isExcluded?.(one) !== true)
      .flatMap((finding) => {
        const candidates = (patches[finding.cause] ?? []).flatMap((patch) => {
          const draft = this.#verifier.newDraft();
          const text = apply(patch, finding, draft, this.#verifier.plan);
          return text === undefined || draft.changes().length === 0 ? [] : { patch, text };
        });
        return candidates.length === 0 ? [] : { finding, candidates };
      });
  }

  #result(verified: readonly Attempt[], after: Results, changes: readonly Change[]): Verification {
    const remedies = new Map<string, Remedy>();
    for (const { finding, candidates } of verified) {
      const text = [remedies.get(finding.id)?.text ?? [], candidates[0]!.text].flat().join('; ');
      const { condition } = candidates[0]!.patch;
      remedies.set(finding.id, {
        text,
        condition,
        isVerified: true,
        outageMillisAfter: outageOf(finding, after),
      });
    }
    const seen = [...verified.map(({ finding }) => finding), ...this.#uncovered, ...after.findings];
    const followUps = mergeFindings(seen.filter((one) => this.#isNew(one)));
    return {
      rounds: this.#rounds,
      remedies,
      refuted: this.#refuted,
      followUps,
      remaining: after.findings,
      changes,
    };
  }

  #isNew({ id }: Finding): boolean {
    return !this.#before.findings.some((one) => one.id === id);
  }
}

/** One policy or Ingress can break several routes, each of which needs its own patch. */
function isSameFault(a: Finding, b: Finding): boolean {
  return a.id === b.id && (!(a.cause in routePatches) || equalJson(a.details, b.details));
}

function neverServes({ stall }: Finding): boolean {
  return stall === 'start' || stall === 'response';
}

function apply(patch: ConditionalPatch, finding: Finding, draft: Draft, plan: TestPlan): string | undefined {
  if (objectionTo(patch, finding, plan) !== undefined) return undefined;
  const object = finding.culprit && draft.find(finding.culprit);
  return object && patch.change({ finding, object, draft, plan, workload: blamedWorkload(finding, plan) });
}

/** Returns the findings that make a run worse than it was without the patches. */
function regressions(before: Results, after: Results, attempts: readonly Attempt[]): readonly Finding[] {
  return [...after.runs].flatMap(([seed, { findings }]) => {
    const old = before.runs.get(seed)?.findings;
    return findings.filter((finding) => {
      const isKnown = before.findings.some((one) => one.id === finding.id && isError(one));
      // The old run ended early or did not happen, so it may have hidden the faults of other objects.
      if (old === undefined || old.some(({ stall }) => stall !== undefined))
        return (
          isError(finding) &&
          !isKnown &&
          (finding.stall !== undefined ||
            attempts.some((one) => one.finding.seed === seed || areRelated(one.finding, finding)))
        );
      if (isError(finding) && (!isKnown || !old.some(isError) || finding.stall !== undefined)) return true;
      const isPatched = attempts.some((one) => areRelated(one.finding, finding));
      // A drain that was blocked never reached the pods of other workloads.
      if (!isPatched && old.some(({ cause }) => cause === 'blocked-drain')) return false;
      const marginMillis = isPatched ? noise.millis : noise.unpatchedMillis;
      return finding.outageMillis > noise.factor * outageOf(finding, before) + marginMillis;
    });
  });
}

/** Reports whether the finding's run did not get far enough to show that it is gone. */
function isMasked(finding: Finding, { findings, runs }: Results): boolean {
  const run = runs.get(finding.seed ?? NaN);
  if (run === undefined || findings.some(({ stall }) => stall === 'start')) return true;
  return run.findings.some((one) =>
    one.stall === 'response'
      ? areRelated(one, finding)
      : one.stall !== undefined || (one.cause === 'blocked-drain' && finding.cause !== one.cause),
  );
}

/** Returns the patches that have most likely caused a regression. `canWait` is set if the next round differs anyway. */
function suspectsOf(regression: Finding, attempts: readonly Attempt[], canWait: boolean): readonly Attempt[] {
  const related = attempts.filter(({ finding }) => areRelated(finding, regression));
  if (related.length === 0 && canWait) return [];
  const candidates = related.length > 0 ? related : attempts;
  const moving = candidates.filter(({ finding }) => finding.cause in replicaPatches);
  return moving.length > 0 ? moving : candidates;
}

/** Returns the longest outage of a finding's objects, in the run with its seed. */
function outageOf({ seed, objects }: Finding, { runs }: Results): number {
  return Math.max(0, ...objects.map((label) => runs.get(seed ?? NaN)?.outageMillis.get(label) ?? 0));
}

function areRelated(a: Finding, b: Finding): boolean {
  return a.objects.some((label) => b.objects.includes(label));
}

function isError({ severity }: Finding): boolean {
  return severity === 'error';
}
