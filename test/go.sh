# shellcheck shell=bash
# Source this file before building. It exits unless Go is as new as go.mod requires, or can fetch such a toolchain.
export PATH="$PATH:/usr/local/go/bin:/usr/lib/go/bin" # sudo resets PATH

require_go() {
  local root needed used problem
  root=$(dirname "${BASH_SOURCE[0]}")/..
  needed=$(sed -n 's/^go /go/p' "$root/go.mod")
  if ! command -v go >/dev/null; then
    problem="Go is not installed"
  else
    # Inside the module, Go 1.21 and later fetch the toolchain, unless they are offline or GOTOOLCHAIN forbids it.
    if used=$(cd "$root" && go env GOVERSION 2>/dev/null) && printf '%s\n' "$needed" "${used#devel }" | sort --version-sort --check=quiet; then
      return
    fi
    problem="$(command -v go) is $(cd / && GOTOOLCHAIN=local go version | cut -d ' ' -f 3) and cannot fetch it"
  fi
  echo "error: btrmesh needs Go ${needed#go} or newer, but $problem" >&2
  echo "hint: install it from https://go.dev/doc/install, and then run: export PATH=/usr/local/go/bin:\$PATH" >&2
  exit 1
}

require_go
