# shellcheck shell=bash
# The environment of the test scripts. They share Go's build cache only if they use the same flags.
source "$(dirname "${BASH_SOURCE[0]}")/go.sh"
export PATH="$PATH:/usr/sbin:/sbin"
# With -trimpath, all clones share compiled packages. .ci/lint runs vet once. Omitting debug
# information makes compilation a quarter faster.
export GOFLAGS="-trimpath -vet=off -gcflags=all=-dwarf=false"
# The compiler spends up to half of its time on garbage collection, unless it may use more memory. The tests keep Go's defaults.
GOFLAGS+=" '-toolexec=env GOGC=off GOMEMLIMIT=1GiB'"

# use_restic puts a pinned restic on the PATH. That of Debian 12 lacks commands that the tests use.
use_restic() {
  local version=v0.20.0
  local dir=${XDG_CACHE_HOME:-$HOME/.cache}/btrmesh-tools/restic-$version
  if [ ! -x "$dir/restic" ]; then
    echo "Compiling restic $version"
    # As in restic's own releases, the tag leaves out gRPC modules that take long to compile.
    GOBIN=$dir go install -tags disable_grpc_modules "github.com/restic/restic/cmd/restic@$version"
  fi
  export PATH="$dir:$PATH"
}
