"""Read, plan and change the privileges of a login.

`access` is what the spec allows, `catalog` reads what the login has, `plan` compares the two, and
`owner` runs the plan. `holders` and `transactions` find the open transactions that the plan does
not reach. `applied` is the registry's record of the result. `catalog` sends up to two statements:

1. `matching` finds the objects that the spec covers, and `objects` returns each ACL with the access
   level that the login should have. Every grant and revocation follows from this statement.
2. `needs`, with `views` and `routines`, finds what those objects use. It only leads to advice.

`keys` passes the spec's names to both. `raw_names` repeats a read if a name in the database does
not convert to UTF-8.

`OFFSET 0` in these statements never changes a result. It keeps the planner from merging a subquery
into the query around it. A correlated subquery then remains one index lookup per row, instead of a
join that can scan a whole catalog, and its expressions are computed once, instead of at each use.
"""
