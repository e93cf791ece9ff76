#!/bin/sh
# package_steps.sh [STEP]: what users do with the package, one step after the
# other, in a Debian where it was just installed; tests/house/package calls it.
# Without a STEP it lists them: the functions whose names are sentences.

set -eu
export DEBIAN_FRONTEND=noninteractive
config=/etc/tidemark/config.lua
data=/var/lib/tidemark

await() { # COMMAND...: until it succeeds, for 30 s
    for _ in $(seq 300); do
        ! "$@" > /dev/null 2>&1 || return 0
        sleep 0.1
    done
    echo "this never came: $*"
    return 1
}

# This Debian has no network, so apt cannot fetch a recommended package.
install_package() { # ARGUMENT...
    apt-get install -y --no-install-recommends "$@"
}

not() { # COMMAND...: `!` alone ends no script
    if "$@"; then
        echo "this succeeded: $*"
        return 1
    fi
}

status() { # TEXT: what the broker has told systemd
    systemctl show -p StatusText tidemark | grep "$1"
}

joe() { # COMMAND...: as a user without rights
    setpriv --reuid joe --regid joe --clear-groups "$@"
}

kept() { # the record that a step below writes
    tidemark consume users --to end | grep -x kept
}

the_service_starts_as_its_user() {
    await systemctl is-active tidemark
    status "=Serving at 127.0.0.1:9092"
    test "$(ps -o user= -C tidemark)" = tidemark
}

systemd_accepts_the_unit() {
    test -z "$(systemd-analyze verify --man=no tidemark.service 2>&1)"
}

every_user_can_be_a_client() {
    useradd joe
    cd /
    joe tidemark topic list | grep users
    joe tidemark produce users kept
    kept
}

only_root_and_the_service_may_ask_for_more() {
    cd /
    not joe tidemark plugin list 2> said
    grep "sudo -u tidemark" said
    tidemark plugin list
    setpriv --reuid tidemark --regid tidemark --clear-groups \
        tidemark plugin list
}

root_starts_no_second_broker_on_the_data() {
    not tidemark serve 2> said
    grep "systemctl start tidemark" said
}

a_reload_applies_plugins_and_names_what_waits_for_a_restart() {
    echo "return function() return 3 end" > /etc/tidemark/plugins/mine.lua
    sed -i "s/{ partitions = 4 }/{ partitions = 4, partitioner = 'mine' }/
        s/connections = 10000/connections = 500/" $config
    systemctl reload tidemark
    await status "1 changed setting needs a restart"
    tidemark plugin list | grep "mine .* works"
    journalctl -u tidemark -p warning | grep "limits.connections has changed"
}

a_reload_fails_where_the_config_has_a_mistake() {
    echo "limits.x = 1" >> $config
    not systemctl reload tidemark
    sed -i '$d' $config
    systemctl is-active tidemark
}

it_stops_cleanly_and_comes_back_after_a_kill() {
    systemctl stop tidemark
    test -e $data/.clean
    test "$(systemctl show -P Result tidemark)" = success
    systemctl start tidemark
    before=$(systemctl show -P MainPID tidemark)
    systemctl kill -s KILL tidemark
    await not systemctl is-active tidemark
    await systemctl is-active tidemark
    test "$(systemctl show -P MainPID tidemark)" != "$before"
    kept
}

an_upgrade_keeps_config_data_and_service() {
    install_package -o Dpkg::Options::=--force-confold /next.deb
    dpkg -s tidemark | grep "^Version: .*next"
    await status "Serving"
    grep "connections = 500" $config
    kept
}

a_removal_keeps_config_and_data() {
    apt-get remove -y tidemark
    not command -v tidemark
    not pgrep -x tidemark
    test -e $data/meta.db
    test -e $config
    install_package /next.deb
    kept
}

a_purge_keeps_the_data_if_nobody_answers() {
    apt-get purge -y tidemark > said 2>&1
    grep "stays in $data" said
    test -e $data/meta.db
    not test -e $config
}

a_purge_leaves_nothing_else_after_a_yes() {
    install_package /next.deb
    kept
    echo tidemark tidemark/delete-data boolean true | debconf-set-selections
    apt-get purge -y tidemark
    not test -e $data
    not test -e /usr/share/tidemark
    not test -e /usr/share/doc/tidemark
    test "$(find /etc/tidemark -type f)" = /etc/tidemark/plugins/mine.lua
}

the_data_of_the_previous_package_survives_an_upgrade_and_a_purge() {
    install_package /previous.deb
    tidemark produce users kept
    install_package /next.deb
    kept
    apt-get purge -y tidemark
    test -e $data/meta.db
}

the_first_broker_of_a_cluster_starts_without_its_peers() {
    install_package /next.deb
    install -m 600 -o tidemark /etc/machine-id $data/secret
    cat > $config <<END
node = { id = 1, data_dir = "$data/cluster" }
cluster = {
    peers = "1@127.0.0.1:9093,2@127.0.0.1:9094,3@127.0.0.1:9095",
    secret = secret("file:$data/secret"),
}
END
    timeout 60 systemctl restart tidemark
    status "=Starting: waiting for"
}

if [ $# = 0 ]; then
    sed -n 's/^\([a-z]*_[a-z_]*\)() {$/\1/p' "$0"
else
    "$1"
fi
