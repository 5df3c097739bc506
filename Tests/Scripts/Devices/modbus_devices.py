"""Templates, SunSpec, commands and `covey modbus`, with the server of pymodbus and the models of pysunspec2."""

import json
import logging
import struct
import threading

import sunspec2.device
from devices import covey, device, expect, folder, latest, state
from gateways import Gateway, free_port, until
from pymodbus.datastore import ModbusServerContext, ModbusSlaveContext, ModbusSparseDataBlock
from pymodbus.server import StartTcpServer
from pymodbus.transaction import ModbusRtuFramer, ModbusSocketFramer

logging.disable(logging.ERROR)
# The names of Covey, and the points of SunSpec's models.
PHASES = {"current": "A", "current_l1": "AphA", "current_l2": "AphB", "current_l3": "AphC", "voltage_l1": "PhVphA", "voltage_l2": "PhVphB"}
COMMON = {**PHASES, "voltage_l3": "PhVphC", "power": "W", "frequency": "Hz", "apparent_power": "VA"}
TEMPERATURES = {"temperature": "TmpCab", "heat_sink_temperature": "TmpSnk"}
INVERTER = {
    **COMMON, **TEMPERATURES, "reactive_power": "VAr", "energy_total": "WH", "dc_current": "DCA", "dc_voltage": "DCV", "dc_power": "DCW",
    "status": "St",
}
METER = {
    "meter." + name: point for name, point in {
        **COMMON, "voltage": "PhV", "power_l1": "WphA", "power_l2": "WphB", "power_l3": "WphC", "reactive_power": "VAR",
        "energy_export": "TotWhExp", "energy_import": "TotWhImp",
    }.items()
}
MODELS = {
    103: INVERTER, 113: INVERTER, 203: METER, 213: METER,
    701: {
        **TEMPERATURES, "inverter_state": "InvSt", "power": "W", "apparent_power": "VA", "reactive_power": "Var", "current": "A", "frequency": "Hz",
        "current_l1": "AL1", "current_l2": "AL2", "current_l3": "AL3", "voltage_l1": "VL1", "voltage_l2": "VL2", "voltage_l3": "VL3",
        "energy_total": "TotWhInj", "energy_import": "TotWhAbs",
    },
    124: {"storage_soc": "ChaState", "storage_voltage": "InBatV", "storage_status": "ChaSt"},
    713: {"storage_soc": "SoC", "storage_soh": "SoH"},
    802: {
        "battery_soc": "SoC", "battery_soh": "SoH", "battery_status": "ChaSt", "battery_voltage": "V", "battery_current": "A",
        "battery_power": "W",
    },
}


def words(data):
    return list(struct.unpack(f">{len(data) // 2}H", data))


def sunspec_unit(number, points):
    """Returns the registers of a device with one model, and its values as pysunspec2 computes them."""
    common, model = sunspec2.device.Model(1), sunspec2.device.Model(number)
    common.Mn.value, common.Md.value, common.SN.value = "Maker", "Sun 5", "77"
    for index, point in enumerate(model.points.values()):
        if point.pdef["type"] == "sunssf":
            point.value = -(index % 3)
        elif point.pdef["name"] in points.values():
            point.value = 100 + index
    values = {name: model.points[point].cvalue / (1000 if "energy" in name else 1) for name, point in points.items()}
    chain = words(b"SunS") + [word for part in (common, model) for word in words(part.get_mb())] + [0xFFFF, 0]
    return dict(enumerate(chain, 40000)), values


class Limited(ModbusSparseDataBlock):
    """Acknowledges every write, and keeps at most 500."""

    def setValues(self, address, values, *more):
        super().setValues(address, [min(value, 500) for value in values])


def serve(units, framer):
    port = free_port()
    context = ModbusServerContext(slaves=units, single=False)
    options = {"address": ("127.0.0.1", port), "allow_reuse_address": True, "framer": framer, "ignore_missing_slaves": True}
    threading.Thread(target=lambda: StartTcpServer(context=context, **options), daemon=True).start()
    return f"127.0.0.1:{port}"


solar = {unit: sunspec_unit(number, points) for unit, (number, points) in enumerate(MODELS.items(), 1)}
server = serve({unit: ModbusSlaveContext(hr=ModbusSparseDataBlock(found), zero_mode=True) for unit, (found, _) in solar.items()}, ModbusSocketFramer)
# It has no register between its values, so that blocks with gaps are refused.
meter = {address + half: word for address in (0, 6, 12, 18, 24, 30, 70, 72, 74) for half, word in enumerate(words(struct.pack(">f", address + 0.5)))}
coils, holding = ModbusSparseDataBlock({0: 0}), Limited({9: 200, 10: 5, 11: 0x4142, 12: 0x8000})
converter = serve({7: ModbusSlaveContext(ir=ModbusSparseDataBlock(meter), hr=holding, co=coils, zero_mode=True)}, ModbusRtuFramer)
(folder / "pump.toml").write_text("""
    unit_id = 7
    registers.limit = { register = 40010, scale = 0.1, unit = "bar", writable = true, max = 80 }
    registers.fault = { register = 40011, bit = 2 }
    registers.name = { register = 40012, type = "string", length = 1 }
    registers.flow = { register = 40013, type = "i16" }
    registers.motor = { register = 1 }
    """)
rtu = [f'host = "{converter}"', 'framing = "rtu"', 'interval = "200 ms"', 'timeout = "10 s"']
gateway = Gateway("north", "".join([
    *(device(f"s{unit}", "modbus", f'host = "{server}"', f"unit_id = {unit}", 'template = "sunspec"', 'interval = "500 ms"') for unit in solar),
    device("meter", "modbus", *rtu, "unit_id = 7", 'template = "sdm120"', "max_gap = 40"),
    device("pump", "modbus", *rtu, 'template = "pump.toml"', 'relay = "motor"'),
    '[[control]]\nname = "fill"\ndevice = "pump"\nseries = "tank/level"\non_below = 20\noff_above = 80\n',
]))

for unit, (_, values) in solar.items():
    until("the model is read", lambda unit=unit: state(gateway, f"s{unit}").get("stored"))
    found = {name.split("/")[1]: value for name, (value, _) in latest(gateway).items() if name.startswith(f"s{unit}/")}
    assert found.keys() == values.keys() and all(abs(found[name] - values[name]) < 1e-9 for name in found), (unit, found, values)
expect(gateway, {"meter/voltage": (0.5, "V"), "meter/energy_export": (74.5, "kWh"), "pump/limit": (20, "bar"), "pump/fault": True, "pump/name": "AB"})
assert state(gateway, "pump")["dropped"]["no-value"] and "pump/flow" not in latest(gateway)
assert "holding 9: 00C8 0005 4142 8000" in gateway.get("/v1/messages?device=pump")[-1]["payload"]


def command(*words):
    return json.loads(covey("command", "pump", *words, "--socket", gateway.socket, "--json")[1].splitlines()[0])


assert command("limit", "35.5")["state"] == "done" and holding.getValues(9) == [355]
limited = command("limit", "70")
assert limited["state"] == "unknown" and "reads 50 after the write" in limited["reason"], limited
assert "from 0 up to 80 in steps of 0.1" in covey("command", "pump", "limit", "81", "--socket", gateway.socket)[1]
gateway.send("tank", level=10)
until("the control has switched the coil", lambda: coils.getValues(0)[0])
expect(gateway, {"pump/motor": True})
coils.setValues(0, [0])
until("it has restored the state", lambda: coils.getValues(0)[0])

patience = ["--timeout", "10s"]
code, text = covey("modbus", "scan", "--host", server, "--units", "1-2", *patience)
assert code == 0 and "unit 2 answers: Maker Sun 5 77 with the models 1, 113" in text, text
code, text = covey("modbus", "scan", "--host", converter, "--framing", "rtu", "--units", "1-2")
assert code == 1 and "no unit answers" in text, text
code, text = covey("modbus", "read", "--host", converter, "--framing", "rtu", "--unit-id", 7, "--register", 30007, *patience)
assert code == 0 and text.splitlines()[1].split()[:3] + text.splitlines()[1].split()[7:8] == ["6", "30007", "40D0", "6.5"], text
code, text = covey("modbus", "read", "--host", converter, "--framing", "rtu", "--template", "pump.toml", *patience)
assert code == 0 and "limit" in text and "bar" in text, text
(folder / "bad.toml").write_text("registers.a = { address = 0 }\nregisters.b = { adress = 1 }\n")
code, text = covey("modbus", "read", "--host", server, "--template", "bad.toml")
assert code == 2 and "bad.toml:2:" in text, text
print("passed")
