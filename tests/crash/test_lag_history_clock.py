"""A clock that jumps ahead neither deletes samples of lag nor invents them."""

import struct
import time

import calls
from lag_samples import QUICK, now_ms, query, sampled
from launcher import switches
from waiting import until


def test_a_jump_during_the_sleep_of_an_idle_broker(node, tmp_path):
    clock = tmp_path / "clock"
    clock.write_bytes(bytes(8))

    def shift(seconds):
        with clock.open("r+b") as file:
            file.write(struct.pack("q", seconds))

    def commit(offset):
        with node.connect() as raw:
            assert calls.commit(raw, "g", "t", offset) == 0

    def sleeps():
        before = switches(node.process.pid)
        time.sleep(2)
        return switches(node.process.pid) == before

    node.settings |= QUICK
    node.start(CLOCK_FILE=clock)
    with node.connect() as raw:
        calls.create(raw, "t")
    commit(90)
    early = sampled(node.data)
    until(sleeps)
    shift(30 * 86400)
    commit(91)
    time.sleep(3)
    shift(0)
    commit(10)
    sampled(node.data)
    node.stop()
    down = now_ms() // 1000 * 1000 + 3000
    time.sleep(5)
    node.start()
    assert query(
        node.data,
        f"select offset from lag_history where at in ({early}, {down})",
    )[0] == [(90,)]
