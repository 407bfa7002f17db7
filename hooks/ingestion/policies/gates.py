"""The gates for retention rules and compaction."""

from hooks.core.decision import Act, Met, Stuck, Verdict, Wait
from hooks.core.errors import EffectError, Remedy
from hooks.ingestion import reasons
from hooks.ingestion.facts import Facts
from hooks.ingestion.policies.comparison import Drift, InvalidCompaction
from hooks.ingestion.policies.writes import refusal_delay
from hooks.ingestion.timing import IMMEDIATE_RECHECK
from hooks.ingestion.writes import Action, WritePolicy


def policies_written(facts: Facts) -> Verdict[Action]:
    """Changes to retention rules and compaction have been sent to Druid."""
    pending = facts.pending_write
    if pending is None and facts.is_deleting:  # a deletion has no later gate to report these
        return _report_unresolved_findings(facts) or Met()
    if pending is None:
        return Met()
    verb = "writing" if pending.hash else "removing"
    message = f"{verb} {pending.kind} of datasource {pending.datasource}"
    return Act(WritePolicy(pending), "", message)


def policies_in_sync(facts: Facts) -> Verdict[Action]:
    """The retention rules and the compaction config in Druid match the spec."""
    for refusal in facts.applied.refusals:
        if not refusal.tried_at:
            rules = refusal.kind == "rules"
            reason = reasons.RULES_REJECTED if rules else reasons.COMPACTION_REJECTED
            return Stuck(reason, f"spec.ingestion.{refusal.kind} was rejected: {refusal.error}")
    return _wait_for_write_retry(facts) or _report_unresolved_findings(facts) or Met()


def _report_unresolved_findings(facts: Facts) -> Wait | Stuck | None:
    """Report rules or a compaction config that are not in effect, or a failure to read them."""
    for finding in facts.findings:
        if isinstance(finding, EffectError):
            work = "checking retention rules and compaction"
            return Wait.on(finding, subject=work, context=f"{work} failed")
        if isinstance(finding, InvalidCompaction):
            problem = "spec.ingestion.compaction is invalid, so Druid does not run it"
            return Stuck(reasons.COMPACTION_REJECTED, f"{problem}: {facts.redact(finding.error)}")
        if isinstance(finding, Drift):
            where = f"datasource {facts.applied.datasource} in Druid"
            difference = f"spec.ingestion.{finding.path} differs from {where}"
            if finding.holder:
                fix = f"Specify the same {finding.kind} in both objects, or in only one"
                return Stuck(
                    reasons.DRIFTED,
                    f"{difference}, which {finding.holder} configures. {fix}",
                    Remedy.EDIT,
                )
            message = f"{difference}. To keep Druid's value, copy it to the spec"
            if not finding.after_write:
                message += ". To overwrite it, set spec.drift to Restore"
            return Stuck(reasons.DRIFTED, message)
    return None


def _wait_for_write_retry(facts: Facts) -> Wait | None:
    """Wait for the retry of a write that failed transiently."""
    refusal = next((refusal for refusal in facts.applied.refusals if refusal.tried_at), None)
    if refusal is None:
        return None
    text = f"writing {refusal.kind} failed and will be retried. Druid's error is {refusal.error}"
    delay = max(IMMEDIATE_RECHECK, refusal_delay(refusal, facts.now))
    return Wait(reasons.SUBMISSION_FAILED, text, recheck=delay)
