"""Runs aiosmtpd with STARTTLS, with implicit TLS and without TLS. Prints the ports, then each mail, as lines of JSON."""
import asyncio
import email
import email.policy
import json
import ssl
import sys

from aiosmtpd.smtp import SMTP, AuthResult


class Handler:
    async def handle_RCPT(self, server, session, envelope, address, options):
        if address.startswith('nobody@'):
            return '550 no such user'
        envelope.rcpt_tos.append(address)
        return '250 OK'

    async def handle_DATA(self, server, session, envelope):
        mail = email.message_from_bytes(envelope.content, policy=email.policy.default)
        print(json.dumps({
            'to': envelope.rcpt_tos,
            'isEncrypted': server.transport.get_extra_info('ssl_object') is not None,
            'isAuthenticated': bool(session.authenticated),
            'headers': {name.lower(): str(value) for name, value in mail.items()},
            'text': mail.get_content().replace('\r\n', '\n'),
        }), flush=True)
        return '250 OK'


def authenticate(server, session, envelope, mechanism, login):
    if (login.login, login.password) == (b'me@example.com', b'p@ss/word'):
        return AuthResult(success=True)
    return AuthResult(success=False, handled=False, message=f'535 wrong password {login.password.decode()}')


async def main(certificate, key):
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    tls.load_cert_chain(certificate, key)

    async def listen(implicit=None, **options):
        server = await asyncio.get_running_loop().create_server(
            lambda: SMTP(Handler(), hostname='mail.test', **options), '127.0.0.1', 0, ssl=implicit)
        return server.sockets[0].getsockname()[1]

    print(json.dumps({
        'starttls': await listen(tls_context=tls, require_starttls=True, auth_required=True, authenticator=authenticate),
        'implicit': await listen(tls, auth_require_tls=False, authenticator=authenticate),
        'plain': await listen(),
    }), flush=True)
    await asyncio.Event().wait()


asyncio.run(main(*sys.argv[1:]))
