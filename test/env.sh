# shellcheck shell=bash
# The environment of the test scripts. They share Go's build cache only if they use the same flags.
export PATH="$PATH:/usr/local/go/bin:/usr/lib/go/bin:/usr/sbin:/sbin" # sudo resets PATH
# With -trimpath, all clones share compiled packages. .ci/lint runs vet once. Omitting debug
# information makes compilation a quarter faster.
export GOFLAGS="-trimpath -vet=off -gcflags=all=-dwarf=false"

# use_restic puts a pinned restic on the PATH. That of Debian 12 lacks commands that the tests use.
use_restic() {
  local version=v0.18.1
  local dir=${XDG_CACHE_HOME:-$HOME/.cache}/btrmesh-tools/restic-$version
  if [ ! -x "$dir/restic" ]; then
    echo "Compiling restic $version"
    GOBIN=$dir go install "github.com/restic/restic/cmd/restic@$version"
  fi
  export PATH="$dir:$PATH"
}
