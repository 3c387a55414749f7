# shellcheck shell=bash
# The environment of the test scripts. They share Go's build cache only if they use the same flags.
export PATH="$PATH:/usr/local/go/bin:/usr/lib/go/bin:/usr/sbin:/sbin" # sudo resets PATH
# With -trimpath, all clones share compiled packages. .ci/lint runs vet once. Omitting debug
# information makes compilation a quarter faster.
export GOFLAGS="-trimpath -vet=off -gcflags=all=-dwarf=false"
