import os
from contextlib import closing, contextmanager

import psycopg2


@contextmanager
def transaction():
    # Stellwerk sets DB_HOST and DB_PORT for the process "db".
    connection = psycopg2.connect(
        host=os.environ.get("DB_HOST", "127.0.0.1"),
        port=os.environ.get("DB_PORT", "5432"),
        user="postgres",
        password=os.environ["POSTGRES_PASSWORD"],
        connect_timeout=3,
    )
    with closing(connection), connection, connection.cursor() as cursor:
        yield cursor
