"""Measures how many acknowledged messages each kind of power cut loses, and whether the status reports a loss. `make power-cuts` runs it.

    power_cuts.py PROGRAM [ROW…]

The plugin must be beside the program. A meter sends ten messages a second with QoS 1. The rows run side by side, each in a network of its own.
"""

import concurrent.futures
import pathlib
import subprocess
import sys
import time

# A gap shows about 10 s after the backlog, and not within a route's first 30 s.
REPORT_SECONDS = 45


def holder_alone(boards, meter):
    """only the holder of the address is cut"""
    lab.cut_power(boards[0])
    meter.wait_for(50)
    boards[0].power_on()


def restart(boards):
    lab.cut_power(*boards)
    for board in boards:
        board.power_on()


def single_board(boards, _):
    """a single board"""
    restart(boards)


def all_boards(boards, _):
    """all boards at once"""
    restart(boards)


def long_window(boards, meter):
    """a single board with `commit_window = "5 s"`, late in the window"""
    meter.wait_until_read(boards[0])
    time.sleep(3.5)
    restart(boards)


def owner_first(boards, _):
    """a topic's owner is cut, and the others 8 s later"""
    owner = max(boards, key=lambda board: board.get("/v1/status")["ledger"]["stored"])
    others = [board for board in boards if board is not owner]
    if owner.has_address():
        owner.stop("keepalived")
        lab.until("the address has moved", lambda: any(board.has_address() for board in others))
        time.sleep(10)
    lab.cut_power(owner)
    time.sleep(8)
    restart(others)
    owner.power_on()


def lone_boot(boards, meter):
    """a board boots alone, takes the address, and is cut after 7 s"""
    for service in ["keepalived", "covey", "mosquitto"]:
        for board in reversed(boards):
            board.stop(service)
    lab.cut_power(*boards)
    boards[0].power_on()
    lab.until("it has the address", boards[0].has_address)
    time.sleep(7)
    restart(boards[:1])
    boards[1].power_on()


def stopped_gateway(boards, _):
    """the gateway has been stopped for 115 s at the cut"""
    boards[0].stop("covey")
    time.sleep(115)
    restart(boards)


def new_session(boards, meter):
    """the session is new at the cut, and 600 messages arrive before the gateway is back"""
    lab.cut_power(*boards)
    boards[0].plug_in()
    boards[0].start_broker()
    meter.wait_for(600)
    boards[0].start("covey")


def remote_broker(boards, _):
    """a broker on another address, without persistence, is away for 90 s"""
    boards[1].kill()
    time.sleep(90)
    boards[1].start("mosquitto")


ROWS = [holder_alone, single_board, all_boards, long_window, owner_first, lone_boot, stopped_gateway, new_session, remote_broker]
SITE_SIZES = {holder_alone: 2, all_boards: 2, owner_first: 3, lone_boot: 2}


def prepare(row):
    """Returns the boards, and the broker of the meter."""
    if row in SITE_SIZES:
        return lab.new_site(SITE_SIZES[row]), lab.Endpoint(lab.ADDRESS)
    if row is remote_broker:
        server = lab.Board("")
        (server.root / "etc/mosquitto/mosquitto.conf").write_text("listener 1883\nallow_anonymous true\nplugin /usr/local/lib/covey/stamps.so\n")
        server.start("mosquitto")
        board = lab.Board(f'[[broker]]\nname = "remote"\nurl = "mqtt://{server.host}"\n{lab.METER}')
        board.start("covey")
        board.wait_for_broker()
        return [board, server], server
    board = lab.Board(lab.OWN_BROKER + lab.METER, window="5 s" if row is long_window else "1 s").set_up()
    return [board], board


def measure(row):
    boards, broker = prepare(row)
    with lab.Meter(broker) as meter:
        meter.wait_until_read(boards[0])
        meter.acknowledged.clear()
        meter.wait_for(30 if row is new_session else 350)
        row(boards, meter)
        meter.wait_until_read(boards[0])
        acknowledged = set(meter.acknowledged)
        time.sleep(REPORT_SECONDS)
        gateways = [board for board in boards if "covey" in board.services]
        lost = acknowledged.difference(*(board.stored() for board in gateways))
        is_reported = any("messages-lost" in board.conditions() for board in gateways)
    print(f"| {row.__doc__} | {len(lost)} of {len(acknowledged)} | {'yes' if is_reported else 'no'} |")


def run_isolated(name):
    isolate = pathlib.Path(__file__).resolve().parents[2] / "Runner/isolate.sh"
    return subprocess.run([isolate, sys.executable, "-Bu", __file__, sys.argv[1], "--inside", name], stdout=subprocess.PIPE, text=True)


rows = {row.__name__: row for row in ROWS}
if sys.argv[2:3] == ["--inside"]:
    # The import makes the boards' network.
    import boards as lab

    measure(rows[sys.argv[3]])
else:
    names = sys.argv[2:] or list(rows)
    if unknown := set(names) - set(rows):
        sys.exit(f"there is no row {unknown.pop()}. The rows are: {' '.join(rows)}")
    with concurrent.futures.ThreadPoolExecutor(len(names)) as pool:
        results = list(pool.map(run_isolated, names))
    print("| situation | acknowledged and lost | loss reported |\n|---|---|---|")
    for name, result in zip(names, results, strict=True):
        print(result.stdout.strip() or f"| {rows[name].__doc__} | the trial has failed | |")
    sys.exit(any(result.returncode for result in results))
