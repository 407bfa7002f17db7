"""Generates docs/reference and the charts' files from the CRDs, the manifests and the code."""

from pathlib import Path

ROOT = Path(__file__).parents[1]
