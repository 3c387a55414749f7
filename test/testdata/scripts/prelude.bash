# The functions that scripts can use. Paths are relative to the appliance's pool.
set -euo pipefail

sudo() { "$@"; }
btrmesh() { if [ -t 0 ]; then "$PROGRAM" "$@"; else "$PROGRAM" --yes "$@"; fi; }

# renamed OLD NEW ARGUMENT... runs the command OLD with a release, and its replacement NEW with the current code.
renamed() {
  local words
  if "$PROGRAM" help verify &>/dev/null; then read -ra words <<<"$2"; else read -ra words <<<"$1"; fi
  btrmesh "${words[@]}" "${@:3}"
}

# as_admin ARGUMENT... runs btrmesh as a member of btrmesh-admin. It needs the step "groups".
ADMIN=61002
as_admin() { setpriv --reuid $ADMIN --regid $ADMIN --clear-groups "${BTRMESH_SOCKET%/*}/btrmesh" "$@"; }

# keys_in SHARE moves the state directory of a stopped daemon into a share, under a name that comparisons skip.
keys_in() { mv "$BTRMESH_STATE" "$POOL/$1/.btrmesh" && ln -s "$POOL/$1/.btrmesh" "$BTRMESH_STATE"; }

# plug mounts a new disk at the directory "disk" and nowhere else, and unplug removes it.
plug() { truncate -s 512M disk.img && mkfs.btrfs -q disk.img >/dev/null && mkdir disk && mount -o loop disk.img disk; }
unplug() { umount --lazy disk; }

# shares SUBVOLUME... creates subvolumes with the version 1.
shares() {
  for share; do btrfs -q subvolume create "$POOL/$share"; done
  write 1 "$@"
}

# write VERSION DIRECTORY... stores a version in the file "version" of each directory.
write() { for dir in "${@:2}"; do echo "$dir $1" >"$POOL/$dir/version"; done; }

# has VERSION DIRECTORY... fails unless each directory has that version.
has() { for dir in "${@:2}"; do echo "$dir $1" | diff - "$POOL/$dir/version" || return; done; }

# documents DIRECTORY creates so many files that deleting them is a mass change.
documents() { for n in {1..30}; do echo "$n" >"$POOL/$1/doc$n"; done; }

# rewrite DIRECTORY replaces the content of those files.
rewrite() { for n in {1..30}; do echo "$EPOCHREALTIME" >"$POOL/$1/doc$n"; done; }

# code and key pick an invite code and a recovery key from their input.
code() { grep -oE 'b[mgv]1-[[:alnum:]_-]+' | sed -n 1p; }
key() { grep -oE '[0-9A-Z]{4}(-[0-9A-Z]{4}){7}' | sed -n 1p; }

# newest REPLICA prints the name of its newest snapshot.
newest() { renamed 'replica snapshots' 'snapshot list' "$1" | grep -oE '[0-9]{8}T[0-9.]+Z' | sed -n 1p; }
