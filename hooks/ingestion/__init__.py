"""DruidIngestion: a batch task, an SQL ingestion or a supervisor in Apache Druid.

Start with `hooks.py`. A sync gathers the facts (`observation.py`), evaluates the gates
(`gates.py`), performs their actions (`writes.py`) and reports the result (`status.py`).

- The *ingestion spec* is the JSON document that is submitted to Druid; *spec* alone is the
  object's. Its *content* is the part in which a change needs a new submission.
- A *run* is one submission, recorded in status.history. The *current* run has the spec's content;
  any other that may still be active is *obsolete*. `transitions.py` has a run's states.
- *Policies* are the retention rules and the compaction config of a datasource.
"""
