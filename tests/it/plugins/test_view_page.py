"""The examples of the manual's page on views work."""
import pytest

from pages import Reader, page
from tutorial import Program
from waiting import until

pytestmark = pytest.mark.ours

PAGE = page("core/docs/views.md")
OPEN, SECURE = PAGE.split("Restart the broker with `tidemark serve --secure`")


def test_a_view_is_declared_read_and_written_in_lua(tmp_path, start_broker,
                                                    monkeypatch):
    reader = Reader(tmp_path).serve(start_broker)
    reader.follow(OPEN)
    reader.run("""tidemark produce users \
        '{"name":"Max","born":"1970","address":{"country":"DE"}}'""")
    reader.run("""tidemark sql "select topic, sum(lag) as lag from lag \
        where group_id = 'west' group by topic" """, "users.west    1\n")
    reader.run("tidemark consume users.adults --to end", '{"name":"Max"}')
    assert "TOPIC=users.west python core/docs/tutorial/consumer.py" in OPEN
    monkeypatch.setenv("TOPIC", "users.west")
    with Program(reader.broker.bootstrap, "consumer.py", "crew") as consumer:
        until(lambda: len(consumer.lines) >= 3, 120)
    assert sorted(line.split()[2] for line in consumer.lines) == [
        "Ada", "Eve", "Max"]


def test_users_get_views_but_not_their_source(tmp_path, start_broker):
    reader = Reader(tmp_path).serve(start_broker, secure=True)
    reader.follow(OPEN.split("## A view in Lua")[0])
    reader.follow(SECURE.replace("localhost:9092", reader.broker.bootstrap))
