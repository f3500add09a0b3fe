"""GET lists the notes. POST adds one: curl -d 'Buy milk' URL"""
from database import transaction


def application(request, respond):
    with transaction() as cursor:
        if request["REQUEST_METHOD"] == "POST":
            body = request["wsgi.input"].read(1000).decode(errors="replace")
            cursor.execute("INSERT INTO notes (body) VALUES (%s)", [body])
        cursor.execute("SELECT body FROM notes ORDER BY id DESC LIMIT 20")
        notes = "".join(f"- {body}\n" for (body,) in cursor)
    respond("200 OK", [("Content-Type", "text/plain; charset=utf-8")])
    return [f"Hello from Python. The latest notes:\n{notes}".encode()]
