"""The token and the TLS settings. Files are read for each request, so a rotation applies at once."""

import os
import re
import ssl
import threading
from contextlib import suppress

from .errors import InvalidRequestError, check

type File = str | os.PathLike[str] | None


class Credentials:
    def __init__(
        self, token: str | None, token_file: File, ca: str | None, ca_file: File, cert_file: File, key_file: File
    ) -> None:
        check(token is None or token_file is None, "give token or token_file, not both")
        check(ca is None or ca_file is None, "give ca or ca_file, not both")
        check((cert_file is None) == (key_file is None), "cert_file and key_file need each other")
        self._token, self._token_file, self._ca, self._ca_file = token, token_file, ca, ca_file
        self._cert_file, self._key_file = cert_file, key_file
        self._lock = threading.Lock()
        self._tls_files: tuple[str | None, ...] = ()
        try:
            self._load_token()
            self._load_tls()
        except (OSError, ValueError) as error:
            raise InvalidRequestError(f"cannot load the credentials: {error}") from None

    def current(self) -> tuple[str | None, ssl.SSLContext]:
        """The context is the same object until a file changes."""
        with self._lock:
            for load in (self._load_token, self._load_tls):
                # A rotation is under way. The previous credentials stay in use.
                with suppress(OSError, ValueError):
                    load()
            return self._token, self._context

    def _load_token(self) -> None:
        token = _read("token_file", self._token_file) or self._token
        if token is not None and not re.fullmatch(r"[!-~]+", token := token.strip()):
            raise ValueError("the token must be one word of visible ASCII characters")
        self._token = token

    def _load_tls(self) -> None:
        ca = _read("ca_file", self._ca_file) or self._ca
        files = (ca, _read("cert_file", self._cert_file), _read("key_file", self._key_file))
        if files == self._tls_files:
            return
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
        if ca is None:
            context.load_default_certs()
        else:
            context.load_verify_locations(cadata=ca.encode("ascii", "ignore").decode())
        if self._cert_file is not None:
            # Without a password, OpenSSL would prompt for that of an encrypted key.
            context.load_cert_chain(self._cert_file, self._key_file, password="")
        self._context, self._tls_files = context, files


def _read(option: str, path: File) -> str | None:
    """The error leaves the path out, in case it is a secret that was passed by mistake."""
    if path is None:
        return None
    try:
        with open(path, encoding="latin-1") as file:
            text = file.read()
    except OSError as error:
        raise ValueError(f"cannot read {option}: {error.strerror}") from None
    if not text:
        raise ValueError(f"{option} is empty")
    return text
