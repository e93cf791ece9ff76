"""Programs can tell the errors of verbs apart by their codes."""
import calls


def test_codes_come_with_the_words_that_older_programs_read(new_cluster):
    cluster = new_cluster(3, "cluster.max_feature_level = 7").start()
    for request, code, words in (
            ({"verb": "nothing"}, "UNKNOWN_VERB", "no such verb"),
            ({"verb": "connect", "broker": 2}, "UNSUPPORTED_VERSION",
             "needs feature level"),
            ({"verb": "mirror.stop"}, "INVALID", "")):
        line, = calls.ask(cluster[1].data / "admin.sock", request)
        assert list(line) == ["error", "code"]
        assert line["code"] == code and words in line["error"]
