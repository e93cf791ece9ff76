"""The Lua pipeline of `make chaos`, and the verdict on it as a pure function.

A payment's key is its amount. The script adds it to the balance of an account,
and emits the new balance. It also sets a timer, which emits a reminder."""
import collections

from reader_check import Sent, Stored

NAME = "ledger"
GROUP = f"tidemark.pipeline.{NAME}"
ACCOUNTS = 5
PLUGIN = f"""return {{ api = 1, needs = {{ "state" }},
  on_record = function(record)
    local amount = tonumber(record.key)
    local account = tostring(amount % {ACCOUNTS})
    local balance = (tm.state.get(account) or 0) + amount
    tm.state.set(account, balance)
    tm.state.set(record.value, record.key, record.timestamp + 2000)
    tm.emit {{ topic = "balances", key = account,
              value = record.value .. " " .. balance }}
  end,
  on_due = function(payment, amount)
    tm.emit {{ topic = "reminders", key = amount, value = payment }}
  end }}"""
CONFIG = f"""pipelines = {{ {NAME} = {{ from = "payments",
  to = {{ "balances", "reminders" }}, processor = "{NAME}" }} }}
"""


def account_of(payment: Sent) -> bytes:
    return b"%d" % (payment.key % ACCOUNTS)


def check_once(what: str, wanted: list[tuple], found: list[tuple]) -> list[str]:
    expected, counts = collections.Counter(wanted), collections.Counter(found)
    return ([f"missing {what}: {one}" for one in expected - counts] +
            [f"surplus {what}: {one}" for one in counts - expected])


def check_balances(payments: list[Sent], balances: list[Stored]) -> list[str]:
    """Each balance must be the previous one plus its payment."""
    by_value = {payment.values[0]: payment for payment in payments}
    previous, last, found, problems = {}, {}, [], []
    for copy in balances:
        value, _, balance = copy.value.rpartition(b" ")
        found.append((copy.key, value))
        if payment := by_value.get(value):
            wanted = previous.get(copy.key, 0) + payment.key
            if int(balance) != wanted:
                problems.append(f"wrong sum: {copy} should have {wanted}")
            if last.get((payment.lane, copy.partition), -1) > payment.number:
                problems.append(f"out of order: {copy}")
            previous[copy.key] = int(balance)
            last[payment.lane, copy.partition] = payment.number
    return check_once("balance", [(account_of(p), p.values[0])
                                  for p in payments], found) + problems


def check_state(payments: list[Sent], state: list[Stored]) -> list[str]:
    """The state must have the sum of each account, and no timer."""
    sums = collections.Counter()
    for payment in payments:
        sums[account_of(payment)] += payment.key
    latest = {copy.key: copy.value for copy in state}
    return check_once(
        "state", [(account, b"%d" % total) for account, total in sums.items()],
        [(key, value) for key, value in latest.items() if value is not None])


def check(payments: list[Sent], balances: list[Stored],
          reminders: list[Stored], state: list[Stored]) -> list[str]:
    """The problems after all timers have run, as lines. Each list has its
    partitions in the order of their offsets."""
    return (check_balances(payments, balances) + check_state(payments, state) +
            check_once("reminder",
                       [(b"%d" % p.key, p.values[0]) for p in payments],
                       [(copy.key, copy.value) for copy in reminders]))
