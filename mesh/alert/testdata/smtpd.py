"""Usage: smtpd.py DIR

Runs aiosmtpd on loopback with DIR/cert.pem and DIR/key.pem, and appends each mail to DIR/RECIPIENT.
Prints the ports of a relay, a STARTTLS submission service and an implicit TLS service.
ACCOUNT can log in only with PLAIN or LOGIN, and the user "challenge" only with CRAM-MD5.
"""
import asyncio
import hmac
import os
import ssl
import sys

from aiosmtpd.smtp import SMTP, AuthResult

ACCOUNT = "account@example.org"


def authenticate(server, session, envelope, mechanism, data):
    return AuthResult(success=(data.login.decode(), data.password) == (ACCOUNT, b"p#/ w"), handled=False)


class Handler:
    async def auth_NTLM(self, server, args):
        return AuthResult(success=False, handled=False)

    async def auth_CRAM__MD5(self, server, args):
        challenge = b"<1@localhost>"
        want = b"challenge " + hmac.new(b"secret", challenge, "md5").hexdigest().encode()
        return AuthResult(success=await server.challenge_auth(challenge) == want, handled=False)

    async def handle_RCPT(self, server, session, envelope, address, options):
        if session.authenticated and envelope.mail_from != ACCOUNT:
            return "553 the sender is not the account"
        if address.startswith("unknown@"):
            return "550 no such user"
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, server, session, envelope):
        for recipient in envelope.rcpt_tos:
            with open(recipient, "ab") as mailbox:
                mailbox.write(envelope.content)
        return "250 OK"


async def listen(implicit_tls=None, **options):
    server = await asyncio.get_running_loop().create_server(
        lambda: SMTP(Handler(), hostname="localhost", authenticator=authenticate, **options),
        "127.0.0.1", 0, ssl=implicit_tls)
    return server.sockets[0].getsockname()[1]


async def main():
    os.chdir(sys.argv[1])
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain("cert.pem", "key.pem")
    print(await listen(tls_context=tls, require_starttls=True),
          await listen(tls_context=tls, require_starttls=True, auth_required=True),
          await listen(implicit_tls=tls, auth_required=True, auth_require_tls=False, auth_exclude_mechanism=["NTLM"]),
          flush=True)
    await asyncio.Event().wait()


asyncio.run(main())
