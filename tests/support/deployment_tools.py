"""Annotations of deployment tools, and whether each has an object recreated."""

RECREATING = [
    ("helm.sh/hook", "pre-install,pre-upgrade"),
    ("helm.sh/hook", "test"),
    ("argocd.argoproj.io/hook", "PreSync"),
    ("argocd.argoproj.io/sync-options", "Replace=true,Force=true"),
    ("argocd.argoproj.io/sync-options", "Force=true"),
    ("kustomize.toolkit.fluxcd.io/force", "Enabled"),
]
HARMLESS = [
    ("helm.sh/hook", ""),
    ("helm.sh/resource-policy", "keep"),
    ("argocd.argoproj.io/hook", "Skip"),
    ("argocd.argoproj.io/sync-options", "Prune=false,Delete=false,Replace=true"),
    ("kustomize.toolkit.fluxcd.io/force", "disabled"),
]
LABELS = {"kustomize.toolkit.fluxcd.io/force": "enabled", "helm.sh/hook": "test"}
"""Only Flux reads its key as a label too."""
