"""AES-GCM and HKDF from `cryptography`, under the names of the packages tink and hkdf. Debian and conda-forge have no tink.

Confluent's client runs unchanged on top of it. The JavaScript client decrypts what it encrypts, which checks the formats.
"""
import hmac
import os
import sys
from types import SimpleNamespace as Names

from cryptography.hazmat.primitives.ciphers.aead import AESGCM

NONCE_BYTES = 12
kms_clients = []


class TinkError(Exception):
    pass


class KeyData(Names):
    SYMMETRIC = 1


def serialized(key):
    """The Protobuf message AesGcmKey, whose field 3 is the key."""
    return bytes([0x1A, len(key)]) + key


class Aead:
    def __init__(self, key_data):
        self._cipher = AESGCM(key_data.value[2:])

    def encrypt(self, plain, associated):
        nonce = os.urandom(NONCE_BYTES)
        return nonce + self._cipher.encrypt(nonce, plain, associated)

    def decrypt(self, data, associated):
        return self._cipher.decrypt(data[:NONCE_BYTES], data[NONCE_BYTES:], associated)


class Registry:
    def new_key_data(self, template):
        return KeyData(value=serialized(os.urandom(template.size)))

    def primitive(self, key_data, kind):
        return kind(key_data)


def kms_client_from_uri(uri):
    for client in kms_clients:
        if client.does_support(uri):
            return client
    raise TinkError(uri)


templates = Names(AES128_GCM_RAW=Names(type_url="", size=16), AES256_GCM_RAW=Names(type_url="", size=32))
sys.modules["tink"] = Names(
    KmsClient=object,
    TinkError=TinkError,
    aead=Names(register=lambda: None, Aead=Aead, aead_key_templates=templates),
    daead=Names(register=lambda: None),
    kms_client_from_uri=kms_client_from_uri,
    register_kms_client=kms_clients.append,
)
sys.modules["tink.core"] = Names(Registry=Registry)
sys.modules["tink.proto"] = Names(
    aes_siv_pb2=None,
    aes_gcm_pb2=Names(AesGcmKey=lambda version, key_value: Names(SerializeToString=lambda: serialized(key_value))),
    tink_pb2=Names(KeyData=KeyData),
)
sys.modules["hkdf"] = Names(
    hkdf_extract=lambda salt, key, hash: hmac.digest(salt or b"", key, hash),
    hkdf_expand=lambda key, length, hash: hmac.digest(key, b"\x01", hash)[:length],
)
