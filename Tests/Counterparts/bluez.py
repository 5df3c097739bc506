"""The D-Bus interface of BlueZ as its manual describes it, with a BTHome sensor and a RuuviTag in range.

    bluez.py BUS-ADDRESS HUMIDITY
"""

import sys

import dbus.service
from dbus.mainloop.glib import DBusGMainLoop
from gi.repository import GLib

bus = dbus.bus.BusConnection(sys.argv[1], mainloop=DBusGMainLoop())


class Object(dbus.service.Object):
    @dbus.service.signal("org.freedesktop.DBus.ObjectManager", "oa{sa{sv}}")
    def InterfacesAdded(self, path, interfaces):
        pass

    @dbus.service.signal("org.freedesktop.DBus.Properties", "sa{sv}as")
    def PropertiesChanged(self, interface, changed, invalidated):
        pass

    @dbus.service.method("org.bluez.Adapter1", "a{sv}")
    def SetDiscoveryFilter(self, settings):
        assert settings["Transport"] == "le"

    @dbus.service.method("org.bluez.Adapter1")
    def StartDiscovery(self):
        GLib.idle_add(advertise)


def data(key, text):
    return dbus.Dictionary({key: dbus.ByteArray(bytes.fromhex(text))}, "sv" if isinstance(key, str) else "qv")


def advertise():
    adapter.PropertiesChanged("org.bluez.Adapter1", {"Discovering": True}, [])
    service = data("0000fcd2-0000-1000-8000-00805f9b34fb", f"4002ca092e{int(sys.argv[2]):02x}")
    for _ in range(3):
        sensor.PropertiesChanged("org.bluez.Device1", {"RSSI": dbus.Int16(-60), "ServiceData": service}, [])
    for address, maker in ("11_22_33_44_55_66", 0x004C), ("CB_B8_33_4C_88_4F", 0x0499):
        device = {"Paired": False, "ManufacturerData": data(maker, "0512FC5394C37C0004FFFC040CAC364200CDCBB8334C884F")}
        root.InterfacesAdded(
            "/org/bluez/hci0/dev_" + address, {"org.freedesktop.DBus.Introspectable": {}, "org.bluez.Device1": device}
        )


root, adapter, sensor = (Object(bus, path) for path in ("/", "/org/bluez/hci0", "/org/bluez/hci0/dev_A4_C1_38_01_02_03"))
name = dbus.service.BusName("org.bluez", bus)
GLib.MainLoop().run()
