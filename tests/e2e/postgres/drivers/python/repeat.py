"""Repeat a query with asyncpg on the URL on standard input. Arguments: [OPTION NUMBER]."""

import asyncio
import sys

import asyncpg


async def repeat() -> None:
    options = {sys.argv[1]: int(sys.argv[2])} if sys.argv[1:] else {}
    connection = await asyncpg.connect(sys.stdin.read(), **options)
    for number in range(3):
        result = await connection.fetchval("SELECT $1::int", number)
        sys.stdout.write(f"{result}\n")
    await connection.close()


asyncio.run(repeat())
