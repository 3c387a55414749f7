# shellcheck shell=bash
# The appliances of a scenario, which test/kernels runs in its virtual machine. Appliance NAME has the pool tank at /mnt/NAME.
set -euo pipefail
[ -e /tree/test/as-service ] || { echo "error: a scenario runs only in the virtual machine of test/kernels" >&2; exit 1; }

fail() { printf 'FAIL: %s\n' "$*" >&2; exit 1; }

# want WHAT GOT EXPECTED fails unless the two values are equal.
want() { [ "$2" = "$3" ] || fail "$1: got '$2', want '$3'"; }

# on NAME ARGUMENT... runs btrmesh on an appliance.
on() {
  echo "$1\$ btrmesh ${*:2}" >&2
  BTRMESH_SOCKET=/tmp/$1.sock btrmesh "${@:2}"
}

# make_pool NAME creates and mounts the pool of an appliance.
make_pool() {
  truncate -s 2G "/tmp/$1.btrfs"
  mkfs.btrfs --quiet "/tmp/$1.btrfs" >/dev/null
  mkdir -p "/mnt/$1"
  mount -o loop "/tmp/$1.btrfs" "/mnt/$1"
}

# start NAME PORT starts a daemon with the capabilities of the systemd unit, and waits until it answers.
start() {
  bash /tree/test/as-service btrmesh daemon --config /dev/null --state "/tmp/$1.state" --socket "/tmp/$1.sock" \
    --listen "127.0.0.1:$2" --discover off --name "$1" --pool "tank=/mnt/$1" >"/tmp/$1.log" 2>&1 &
  until on "$1" pool list >/dev/null 2>&1; do
    kill -0 $! || fail "the daemon of $1 ended: $(cat "/tmp/$1.log")"
    sleep 1
  done
}

# start_pair starts nas-a and nas-b, which accepts copies from nas-a.
start_pair() {
  local code
  start nas-a 7945
  start nas-b 7946
  code=$(on nas-a pair invite --no-wait | grep -o 'bm1-[^ ]*')
  on nas-b pair join "$code" --at 127.0.0.1:7945 --receive-into tank
}
