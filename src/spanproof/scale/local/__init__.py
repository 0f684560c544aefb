"""The local engine: worker processes on one machine, which exchange messages through files."""

from spanproof.scale.local.budget import Budget, plan_budget
from spanproof.scale.local.engine import LocalEngine

__all__ = ["Budget", "LocalEngine", "plan_budget"]
