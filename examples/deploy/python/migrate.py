"""Applies the new files of migrations/ in one transaction."""
from pathlib import Path

from database import transaction

with transaction() as cursor:
    cursor.execute("CREATE TABLE IF NOT EXISTS migrations (name text PRIMARY KEY)")
    for file in sorted(Path("migrations").glob("*.sql")):
        cursor.execute("INSERT INTO migrations VALUES (%s) ON CONFLICT DO NOTHING", [file.name])
        if cursor.rowcount == 1:
            print("applying", file.name)
            cursor.execute(file.read_text())
