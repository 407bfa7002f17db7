"""Connect with psycopg to the URL on standard input, and print the current user."""

import sys

import psycopg

with psycopg.connect(sys.stdin.read()) as connection:
    sys.stdout.write(connection.execute("SELECT current_user").fetchall()[0][0])
