"""An air handler on BACnet/IP, made with bacpypes3. It is also the router to network 2001, which has three limited controllers.

    bacnet_devices.py HOST:PORT [EXTRA-POINTS]

Station 5 has 206 bytes and no segmentation. Station 6 has no ReadPropertyMultiple, and is silent about objects numbered 666. Station 7 drops
large requests, and refuses a whole request for one unknown object.

SIGUSR1 breaks the sensor analog-input 1 of the air handler. It prints "ready" when it answers.
"""

import asyncio
import signal
import sys

from bacpypes3 import object as standard
from bacpypes3.apdu import AbortPDU, ComplexAckPDU
from bacpypes3.app import Application
from bacpypes3.basetypes import Scale
from bacpypes3.errors import ObjectError, UnrecognizedService
from bacpypes3.ipv4.link import NormalLinkLayer
from bacpypes3.local.analog import AnalogInputObject, AnalogValueObject
from bacpypes3.local.binary import BinaryInputObject
from bacpypes3.local.device import DeviceObject
from bacpypes3.local.multistate import MultiStateValueObject
from bacpypes3.local.object import Object
from bacpypes3.pdu import IPv4Address, LocalStation
from bacpypes3.vlan import VirtualNetwork, VirtualNode


class Accumulator(Object, standard.AccumulatorObject):
    pass


class Small(Application):
    async def response(self, apdu):
        # bacpypes3 obeys only the client's limit.
        if isinstance(apdu, ComplexAckPDU) and len(apdu.encode().pduData) + 3 > 206:
            abort = AbortPDU(srv=True, invoke_id=apdu.apduInvokeID, reason="segmentation-not-supported")
            abort.pduDestination = apdu.pduDestination
            apdu = abort
        await super().response(apdu)


class Simple(Application):
    async def do_ReadPropertyMultipleRequest(self, apdu):
        raise UnrecognizedService()

    async def do_ReadPropertyRequest(self, apdu):
        if apdu.objectIdentifier[1] != 666:
            await super().do_ReadPropertyRequest(apdu)


class Strict(Application):
    async def do_ReadPropertyMultipleRequest(self, apdu):
        if len(apdu.listOfReadAccessSpecs) > 20:
            return
        if not all(self.get_object_id(wanted.objectIdentifier) for wanted in apdu.listOfReadAccessSpecs):
            raise ObjectError("unknownObject")
        await super().do_ReadPropertyMultipleRequest(apdu)


def analog(kind, number, name, value, units, **more):
    made = AnalogInputObject if kind == "input" else AnalogValueObject
    return made(objectIdentifier=(f"analog-{kind}", number), objectName=name, presentValue=value, units=units, **more)


def rooms(count):
    name = "Temperature of the room {} on the third floor"
    return [analog("value", 100 + number, name.format(number), 20 + number / 10, "degrees-celsius") for number in range(count)]


def device(kind, number, objects, **limits):
    return kind.from_object_list([DeviceObject(objectIdentifier=("device", number), objectName=f"device-{number}", **limits), *objects])


async def main():
    supply = analog("input", 1, "Supply Air", 21.3, "degrees-celsius", reliability="no-fault-detected")
    objects = [
        supply,
        analog("input", 2, "Duct Pressure", 180, "pascals", reliability="open-loop"),
        analog("input", 3, "Outside Air", 4.5, "degrees-celsius", outOfService=True),
        analog("value", 1, "Efficiency", float("nan"), "percent"),
        BinaryInputObject(objectIdentifier=("binary-input", 1), objectName="Fan", presentValue="active"),
        MultiStateValueObject(objectIdentifier=("multi-state-value", 1), objectName="Mode", presentValue=2, numberOfStates=3),
        Accumulator(objectIdentifier=("accumulator", 1), objectName="Heat", presentValue=12345, units="kilowatt-hours", scale=Scale(integerScale=-1)),
    ]
    router = device(Application, 1000, objects + rooms(int(sys.argv[2]) if sys.argv[2:] else 0), maxApduLengthAccepted=1476)
    address = IPv4Address(sys.argv[1])
    link = NormalLinkLayer(address)
    router.nsap.bind(link, net=1, address=address)
    VirtualNetwork("line")
    router.nsap.bind(VirtualNode(LocalStation(1), "line"), net=2001, address=LocalStation(1))
    for mac, kind, count, size in ((5, Small, 60, 206), (6, Simple, 5, 480), (7, Strict, 30, 1476)):
        controller = device(kind, 2000 + mac, rooms(count), maxApduLengthAccepted=size, segmentationSupported="no-segmentation")
        controller.nsap.bind(VirtualNode(LocalStation(mac), "line"), address=LocalStation(mac))
    asyncio.get_running_loop().add_signal_handler(signal.SIGUSR1, setattr, supply, "reliability", "no-sensor")
    await link.server._local_transport_ready.wait()
    print("ready", flush=True)
    await asyncio.Future()


asyncio.run(main())
