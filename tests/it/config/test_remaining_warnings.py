"""Each warning of `plan`, with the reason why it loses, misreads and reveals no
record. A warning of harm must become the right result or a refusal, so a new
one fails here until it has such a reason."""
import re

import clients

SOURCES = "core/config/plan", "core/config/trial", "core/config/settings"
FUNCTION = re.compile(r"^[a-z][^\n;{]*?\b(\w+)\([^;{]*?\)\n\{\n(.*?)^\}",
                      re.M | re.S)
WARNS = re.compile(r'\b(plan_warn|warnings_add|policy_warn)\b|"warning: '
                   r"|ARRAY_PUSH_LEAN\([^;]*->warnings,")

# The functions that warn, by the reason.
HARMLESS = {
    "it describes a change that needs --allow-delete":
        "plan_compare_copies plan_warn_of_queues plan_warnings_of "
        "plan_release_guard",
    "it describes a change that needs --allow-reveal":
        "policy_find_reveals policy_put_in_order",
    "the producer gets an error, and keeps its record":
        "keys_report_trial keys_warn_of_index_0 trial_warn plan_errors_warn "
        "slips_check_subject",
    "the reader waits at the record, or gets the reason in place of its value":
        "plan_warn_of_view trial_warn_of_fetches routers_report",
    "the pipeline waits at the record, or keeps it as a dead letter":
        "probe_report probe_warn_of_removed probe_warn_of_lacking "
        "plan_memory_warn",
    "the source keeps the records, and the output is as the file defines it":
        "unmatched_warn_of_join unmatched_warn_of_lookup "
        "fields_check_wrapped_tests fields_check_wrapped_option",
    "a deserializer fails at such output, and does not misread it":
        "plan_formats_warn",
    "no record has the field, and a mask beside a readable twin is refused":
        "plan_paths_warn plan_paths_warn_of_plugin fields_check_path",
    "old records keep the field, and a renamed masked one needs --allow-reveal":
        "readers_check subjects_compare_schema",
    "the stored plugin gets that mask already, and a new one is refused":
        "masked_check_processor masked_check_partitioner",
    "the file asks for it in so many words, and nothing is stored yet":
        "masks_check_failures slips_check_retention",
    "the plugin declares no `hides`; for a mask this needs --allow-reveal":
        "masks_compare",
    "they hold that right already, and a new one needs --allow-reveal":
        "policy_warn_of_views",
    "a client gets an error, or the stored rights stay as they are":
        "policy_check_client policy_check_caller policy_take_problem "
        "plan_look_at_policy",
    "it says what the plan could not check, and changes no guard":
        "plan_tier_warn probe_run policy_warn_of_losses",
    "the shorter of the two retentions needs --allow-delete":
        "warnings_check_dlq_retention",
    "each replica that exists must still have a record before it is answered":
        "warnings_check_min_insync",
    "they only collect or print the warnings above":
        "plan_warn plan_tell print_take_warning "
        "print_take_subject print_take_alerts",
}
# These can do harm. They are not about failures, deletions, work or masks.
OTHER_SUBJECTS = {
    "the order of keys that move":
        "warnings_add_keys warnings_add_readers warnings_add_skipping "
        "plan_keys_count",
    "a declaration that has left the file": "plan_warn_of_rename",
}


def test_each_warning_has_its_reason():
    found = [name for folder in SOURCES
             for path in (clients.ROOT / folder).glob("*.c")
             for name, body in FUNCTION.findall(path.read_text())
             if WARNS.search(body)]
    listed = " ".join([*HARMLESS.values(), *OTHER_SUBJECTS.values()]).split()
    assert sorted(found) == sorted(listed)
