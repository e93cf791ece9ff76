# shellcheck shell=bash
# For the runners: makes a TSan report of any process fail the run. The reports go
# to files, because workers have no stderr and killed brokers no exit status.

# Processes that start from now on write their reports into the folder $1.
tsan_collect() {
    local known
    known=$(realpath "${BASH_SOURCE[0]%/*}/tsan.supp")
    export TSAN_OPTIONS="suppressions='$known' ${TSAN_OPTIONS-} log_path='$1/tsan'"
}

# Prints the reports in the folder $1, and fails if there are any.
tsan_check() {
    ! grep -qs ThreadSanitizer "$1"/tsan.* || { cat "$1"/tsan.* >&2 && false; }
}
