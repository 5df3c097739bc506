"""The server of pymodbus with the units 1 and 2. Holding register 0 is VALUE + unit.

    modbus.py VALUE tcp HOST PORT
    modbus.py VALUE rtu-over-tcp HOST PORT    for a serial line that socat connects
"""

import sys

from pymodbus.datastore import ModbusSequentialDataBlock as Block
from pymodbus.datastore import ModbusServerContext, ModbusSlaveContext
from pymodbus.server import StartTcpServer
from pymodbus.transaction import ModbusRtuFramer, ModbusSocketFramer

value, framing, host, port = sys.argv[1:]
units = {
    unit: ModbusSlaveContext(
        # -231, and 230.1 as a float.
        hr=Block(0, [int(value) + unit, 0xFF19]), ir=Block(0, [0x4366, 0x199A]), co=Block(0, [0, 1]), di=Block(0, [0]),
        zero_mode=True,
    )
    for unit in (1, 2)
}
StartTcpServer(
    context=ModbusServerContext(slaves=units, single=False), address=(host, int(port)), allow_reuse_address=True,
    framer=ModbusSocketFramer if framing == "tcp" else ModbusRtuFramer, ignore_missing_slaves=True,
)
