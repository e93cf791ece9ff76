"""The loop with which all Python tests wait for a condition."""
import sys
import time

LONGEST_VALUE = 2000  # characters
# Seconds, for a test that must fail if only a timer of the broker brings the
# result: a session ends after 45 s, and several checks run once a minute.
BEFORE_TIMERS = 30


def until(ready, seconds=60, *, pause=0.02, what="the condition", show=None,
          ignore=(), error=AssertionError):
    """Calls ready() until its result is true, and returns that result. An
    exception in `ignore` counts as false.

    After `seconds`, it raises `error` with the values of the last attempt and
    the result of show(), such as a broker's log."""
    first = time.monotonic()
    values = {}
    while True:
        began = time.monotonic()
        is_last = began >= first + seconds
        try:
            if last := (record(ready, values) if is_last else ready()):
                return last
        except ignore as ignored:
            last = ignored
        if is_last:
            break
        # Attempts that start a process would keep a core busy in a long wait.
        now = time.monotonic()
        time.sleep(max(pause, min(4 * (now - began), (now - first) / 4, 0.25)))
    lines = [f"not within {seconds} s: {what}", f"last value: {last!r}"]
    lines += [f"{name} = {value!r:.{LONGEST_VALUE}}"
              for name, value in values.items()]
    if show:
        lines.append(str(show()))
    raise error("\n".join(lines))


def record(ready, values):
    """Returns ready(). Adds its variables to `values`, and the results of the
    Python functions that it calls, because a comparison returns only False."""
    here = sys._getframe()

    def on_event(frame, event, result):
        if event != "return" or frame.f_back is None:
            return
        if frame.f_back is here:
            values.update(frame.f_locals)
        elif frame.f_back.f_back is here:
            values[f"{frame.f_code.co_name}()"] = result

    previous = sys.getprofile()
    sys.setprofile(on_event)
    try:
        return ready()
    finally:
        sys.setprofile(previous)
