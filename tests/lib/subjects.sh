# shellcheck shell=bash
# For the runners of parts whose tests are in a folder for each subject.

# Copies its arguments to the array `arguments`, and adds the folder to each
# test_NAME.py or test_NAME.py::TEST. Calls the runner's die() for a wrong name.
add_subjects() {
    local argument file previous=
    arguments=()
    for argument; do
        if [[ $previous != -k && $argument =~ ^test_[a-z0-9_]+\.py(::|$) &&
            ! -e ${argument%%::*} ]]; then
            file=$(compgen -G "*/${argument%%::*}") ||
                die "no folder of tests/${PWD##*/} has ${argument%%::*}"
            argument=${file%/*}/$argument
        fi
        arguments+=("$argument")
        previous=$argument
    done
}
