"""The controller of a boiler, made with asyncua.

    opcua_server.py URL FOLDER [--trust CERTIFICATE] [--shifted] [--extra COUNT]

It makes its certificate FOLDER/server.der once. It accepts anonymous clients, and the user covey with the password in FOLDER/accepted.
With --trust it requires encryption, and that certificate from its clients. With --shifted its namespace has another index. It refuses
reads of more than it announces. SIGUSR1 breaks the sensor Boiler.Flow. It prints "ready", and each login and each closed session.
"""

import argparse
import asyncio
import datetime
import logging
import pathlib
import signal

from asyncua import Server, ua
from asyncua.common.utils import ServiceError
from asyncua.crypto.cert_gen import setup_self_signed_certificate
from asyncua.crypto.permission_rules import User, UserRole
from asyncua.crypto.uacrypto import der_from_x509
from asyncua.crypto.validator import CertificateValidator
from asyncua.server.internal_session import InternalSession
from cryptography.x509.oid import ExtendedKeyUsageOID

parser = argparse.ArgumentParser()
parser.add_argument("url")
parser.add_argument("folder", type=pathlib.Path)
parser.add_argument("--trust", type=pathlib.Path)
parser.add_argument("--shifted", action="store_true")
parser.add_argument("--extra", type=int, default=0)
options = parser.parse_args()
MAX_READ = 1000 if options.extra else 4
MEASURED = datetime.datetime(2026, 3, 1, 8, tzinfo=datetime.UTC)


class Users:
    def get_user(self, iserver, username=None, password=None, certificate=None):
        print("login", username, flush=True)
        if username is None or (username, password) == ("covey", (options.folder / "accepted").read_text()):
            return User(role=UserRole.User)


class Session(InternalSession):
    async def read(self, params):
        if len(params.NodesToRead) > MAX_READ:
            raise ServiceError(ua.StatusCodes.BadTooManyOperations)
        return await super().read(params)

    async def browse(self, params):
        # This limit is not announced.
        if len(params.NodesToBrowse) > MAX_READ // 2:
            raise ServiceError(ua.StatusCodes.BadTooManyOperations)
        return await super().browse(params)


class ClosedSessions(logging.Handler):
    """Only the log shows if a client has asked for it. The server also closes the session of a lost connection."""

    def emit(self, record):
        if str(record.msg).startswith("Close session request"):
            print("closed", flush=True)


async def check_client(certificate, description):
    await CertificateValidator().validate(certificate, description)
    if options.trust and der_from_x509(certificate) != options.trust.read_bytes():
        raise ServiceError(ua.StatusCodes.BadCertificateUntrusted)


async def add_variable(parent, name, value, unit=None, status="Good", kind=None):
    index = parent.nodeid.NamespaceIndex
    node = await parent.add_variable(ua.NodeId(f"{parent.nodeid.Identifier}.{name}", index), f"{index}:{name}", value, kind)
    code = ua.StatusCode(getattr(ua.StatusCodes, status))
    await node.write_value(ua.DataValue(ua.Variant(value, kind), code, SourceTimestamp=MEASURED))
    if unit:
        information = ua.EUInformation("http://www.opcfoundation.org/UA/units/un/cefact", unit[0], ua.LocalizedText(unit[1]))
        await node.add_property(ua.NodeId(0, index), "0:EngineeringUnits", information)
    return node


async def main():
    logging.getLogger().addHandler(ClosedSessions())
    logging.getLogger("asyncua.server.uaprocessor").setLevel(logging.INFO)
    server = Server(user_manager=Users())
    await server.init()
    iserver = server.iserver
    iserver.create_session = lambda name, **more: Session(iserver, iserver.aspace, iserver.subscription_service, name, **{"user": User(), **more})
    server.set_endpoint(options.url)
    key, certificate = options.folder / "server.pem", options.folder / "server.der"
    await setup_self_signed_certificate(key, certificate, server.get_application_uri(), "boiler", [ExtendedKeyUsageOID.SERVER_AUTH], {})
    await server.load_certificate(certificate)
    await server.load_private_key(key)
    server.set_certificate_validator(check_client)
    server.set_security_policy([ua.SecurityPolicyType.Basic256Sha256_SignAndEncrypt, *([] if options.trust else [ua.SecurityPolicyType.NoSecurity])])
    await server.get_node(ua.ObjectIds.Server_ServerCapabilities_OperationLimits_MaxNodesPerRead).write_value(MAX_READ, ua.VariantType.UInt32)

    other = await server.register_namespace("urn:other") if options.shifted else None
    index = await server.register_namespace("urn:plant")
    other = other or await server.register_namespace("urn:other")
    boiler = await server.nodes.objects.add_object(ua.NodeId("Boiler", index), f"{index}:Boiler")
    celsius = (4408652, "Grad C")
    flow = await add_variable(boiler, "Flow", 71.3, celsius, kind=ua.VariantType.Float)
    await add_variable(boiler, "Return", 55.0, celsius, "UncertainSensorNotAccurate")
    await add_variable(boiler, "Pressure", 1.8, (4342098, "bar"), "UncertainLastUsableValue")
    await add_variable(boiler, "Burner", True)
    await add_variable(boiler, "State", "heating")
    await add_variable(boiler, "Curve", [1.0, 2.0])
    # Two variables with one path.
    pumps = await server.nodes.objects.add_object(ua.NodeId("Pumps", index), f"{index}:Pumps")
    await add_variable(pumps, "Speed", 1450)
    await pumps.add_variable(ua.NodeId(7, other), f"{other}:Speed", 900)
    # open62541 assigns such ids.
    await pumps.add_variable(ua.NodeId(50041, 0), f"{index}:Head", 3.25)
    rooms = await server.nodes.objects.add_object(ua.NodeId("Rooms", index), f"{index}:Rooms")
    for number in range(options.extra):
        await add_variable(rooms, f"Room{number}", 20 + number / 10, celsius)

    broken = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGUSR1, broken.set)
    async with server:
        print("ready", flush=True)
        await broken.wait()
        await flow.write_value(ua.DataValue(StatusCode=ua.StatusCode(ua.StatusCodes.BadSensorFailure)))
        await asyncio.Future()


asyncio.run(main())
