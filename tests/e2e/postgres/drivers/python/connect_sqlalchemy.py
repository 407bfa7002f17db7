"""Connect with SQLAlchemy to the URL on standard input, and print the current user."""

import asyncio
import sys

from sqlalchemy import text
from sqlalchemy.ext.asyncio import create_async_engine


async def connect() -> None:
    engine = create_async_engine(sys.stdin.read())
    async with engine.connect() as connection:
        sys.stdout.write(await connection.scalar(text("SELECT current_user")))
    await engine.dispose()


asyncio.run(connect())
