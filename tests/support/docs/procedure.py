"""Follows the numbered steps of a procedure, in the order of its page."""

import re
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, replace
from types import MappingProxyType

from docgen.markdown import slug
from tests.support.docs.pages import fenced, headings, page_with_heading, section

_STEP = re.compile(r"^\d+\. (.*\n(?:(?: .*)?\n)*)", re.M)
_CONDITION = re.compile(r"\*([^*]+) only\.\* ")
_SHARED_STEPS = re.compile(r"(?:\*[^*]+ only\.\* )?Follow \[([^\]]+)\]\(([^)]+)\)")


@dataclass(frozen=True, slots=True)
class Step:
    """A step.

    Attributes:
        number: its number in the procedure, or that of the step that links its section.
        condition: `Druid` for one that begins with *Druid only.*, or else empty.
    """

    number: int
    condition: str
    text: str
    commands: tuple[str, ...]


def steps(title: str) -> list[Step]:
    """Return the numbered steps of a section, with the shared steps that it links.

    After a step that begins with "Follow [A](...)" come the steps of the section A. They have that
    step's condition, unless they have their own.
    """
    source = section(page_with_heading(title), title).partition("\n#")[0]
    found = []
    for number, text in enumerate(_STEP.findall(source), start=1):
        step = _step(number, text)
        found += [step, *_linked_steps(step)]
    return found


def _step(number: int, text: str) -> Step:
    condition = _CONDITION.match(text)
    commands = tuple(block.text for block in fenced(text, "sh"))
    return Step(number, condition[1] if condition else "", " ".join(text.split()), commands)


def _linked_steps(step: Step) -> list[Step]:
    link = _SHARED_STEPS.match(step.text)
    if not link:
        return []
    title, target = link.groups()
    page = page_with_heading(title)
    ending = page.name if title == headings(page)[0] else f"#{slug(title)}"
    assert target.endswith(ending), f"the link {title!r} leads to {target}"
    return [
        replace(each, number=step.number, condition=each.condition or step.condition)
        for each in steps(title)
    ]


def follow_steps(
    title: str,
    run: Callable[[str], str],
    conditions: Collection[str] = (),
    actions: Mapping[str, Callable[[], object]] = MappingProxyType({}),
    before_step: Callable[[Step], object] = lambda _: None,
    reactions: Mapping[str, Callable[[str], object]] = MappingProxyType({}),
) -> list[str]:
    """Follow the steps that apply, and return the output of each shell block.

    Args:
        title: the heading of the procedure.
        run: runs a shell block, except those of velero, which the test imitates.
        conditions: those that apply.
        actions: what to do before a step's commands, by a phrase that only that step contains.
        before_step: what happens before each step.
        reactions: what to do with the output of a step's commands, likewise by a phrase.
    """
    applying = [step for step in steps(title) if step.condition in ("", *conditions)]
    assert {step.condition for step in applying} >= set(conditions)
    for phrase in (*actions, *reactions):
        assert sum(phrase in step.text for step in applying) == 1, phrase
    printed = []
    for step in applying:
        before_step(step)
        for phrase, action in actions.items():
            if phrase in step.text:
                action()
        outputs = [run(block) for block in step.commands if not block.startswith("velero ")]
        for phrase, reaction in reactions.items():
            if phrase in step.text:
                reaction("".join(outputs))
        printed += outputs
    return printed
