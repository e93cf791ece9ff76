"""The modules that all pages share, called in the browser."""
import json
import subprocess

from playwright.sync_api import expect

from brokers import BIG, HOSTILE

TEXTS = [*HOSTILE, "", "a b", "=x", "~", "!!", "a\nb", "\x1b[2J\r\u202e1", "\\"]

# A table whose rows the test changes, as a refresh of a real page would.
TABLE = """
window.rows = Array.from({ length: 120 }, (_, n) => ({ name: `t${n}`, n }));
const { view } = ui.currentView(new AbortController().signal);
document.querySelector(".page").replaceChildren(ui.table(view, {
  sort: "n",
  search: "Search",
  load: (state) => ui.pageRows(window.rows, state),
  columns: [
    { key: "name", label: "Name", format: (name) => ui.link(name, "#/") },
    { key: "n", label: "Number", numeric: true, sortable: true }],
}));
"""


def evaluate(page, body, arg=None):
    return page.evaluate(
        f"async (arg) => {{ const ui = await import('./main.js'); {body} }}",
        arg)


def output(*command):
    return subprocess.run(command, capture_output=True, check=True,
                          timeout=60).stdout.decode().split("\0")[:-1]


def check_quoting(page):
    """The shell, Lua and SQLite each read back the text that was quoted."""
    line = evaluate(page, "return ui.shellLine(arg)", TEXTS)
    assert output("bash", "-c", f"printf '%s\\0' {line}") == TEXTS
    assert line.replace("\n", "").isprintable()
    texts = evaluate(page, "return arg.map(ui.luaText).join()", TEXTS)
    assert output("lua5.4", "-e", f"for _, text in ipairs {{ {texts} }} do "
                  "io.write(text, '\\0') end") == TEXTS
    values = [*TEXTS, "a\0b", -1, 0.5, None]
    assert values == evaluate(page, """
        const [row] = await ui.query(ui.sql`select ${ui.sql.join(
          arg.map((value, n) => ui.sql`${value} as ${ui.sql.raw(`c${n}`)}`))}`);
        return Object.values(row)""", values)


def check_numbers(page):
    text = json.dumps({"a": [BIG, -BIG, 1.5], f"{BIG}": f'"{BIG}'},
                      separators=(",", ":"))
    assert text == evaluate(
        page, "return ui.stringifyJson(ui.parseJson(arg))", text)
    assert evaluate(page, """const f = ui.format; return [
        f.count(2n ** 63n - 1n), f.bytes(1023), f.bytes(1048575), f.rate(1234),
        f.duration(1500), f.duration(3_600_000), f.duration(90_061_000),
        f.time(0), f.time(2 ** 62), f.ago(Date.now() - 5_400_000), f.bytes(null)
    ]""") == ["9,223,372,036,854,775,807", "1023 B", "1 MiB", "1.23K/s",
              "1.5 s", "1 h", "1 d 1 h", "1970-01-01 01:00:00",
              "4611686018427388000", "1 h ago", "–"]


def check_table(page):
    evaluate(page, TABLE)
    names = page.locator("tbody a")
    page.get_by_role("link", name="t7", exact=True).focus()
    evaluate(page, "rows[7].n = -1; rows.shift(); ui.refresh()")
    expect(names.first).to_have_text("t7")
    expect(names.first).to_be_focused()

    page.get_by_role("button", name="Number").click()
    page.get_by_role("button", name="Next page").click()
    expect(names.first).to_have_text("t69")
    assert page.url.endswith("?sort=-n&page=2")
    evaluate(page, "rows.length = 20; ui.refresh()")
    expect(names).to_have_count(20)
    page.get_by_label("Search").fill("T2")
    expect(names).to_have_text(["t20", "t2"])


def check_dialog(page):
    """A name can be typed as it is shown, and no command drops its NUL."""
    evaluate(page, """ui.dialog({ title: "T", body: "", action: "Do",
        confirmName: arg, command: () => ["x", [arg]] })""", " a \n b\u202e\0c")
    dialog = page.get_by_role("dialog")
    expect(dialog).to_contain_text("cannot contain the NUL")
    expect(dialog.get_by_role("button", name="Do")).to_be_disabled()
    page.keyboard.type("a bc\n")
    expect(dialog).to_have_count(0)


def test_quoting_numbers_and_a_table_that_refreshes(broker, console):
    page = console(broker, "no-page")
    expect(page.get_by_role("heading", level=1)).to_have_text("Page not found")
    check_quoting(page)
    check_numbers(page)
    check_dialog(page)
    check_table(page)
