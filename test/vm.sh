# shellcheck shell=bash
# The virtual machine of test/demo and test/kernels. Source this file, call vm_create, add files below
# $vm_root, and call vm_run. The host must run Debian on x86-64. Root is needed only to install programs.
#
# The CPU is emulated and slow. The guest's clock counts instructions: a busy host causes no timeouts
# in the guest, and sleeps take no real time. The guest has no disk and no network except loopback.
#
# Kernels are cached in $XDG_CACHE_HOME/btrmesh-kernels; delete that directory to get newer ones.

vm_scripts=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)

die() { printf 'error: %s\n' "$*" >&2; exit 1; }

# vm_install PROGRAM:PACKAGE... installs the package of each program that the host lacks.
vm_install() {
  local pair missing=() sudo=()
  for pair; do
    command -v "${pair%:*}" >/dev/null || missing+=("${pair#*:}")
  done
  [ ${#missing[@]} -gt 0 ] || return 0
  if [ "$(id -u)" != 0 ]; then
    sudo true 2>/dev/null || die "the virtual machine needs more programs; run as root: apt-get install ${missing[*]}"
    sudo=(sudo)
  fi
  echo "Installing ${missing[*]}"
  "${sudo[@]}" apt-get update -qq
  "${sudo[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}" >/dev/null
}

# vm_create builds the guest's files, including btrmesh, in $vm_root. It sets traps that remove them.
vm_create() {
  local program
  command -v apt-get >/dev/null || die "the virtual machine needs a Debian host, whose apt mirror provides the kernel"
  [ "$(uname -m)" = x86_64 ] || die "the virtual machine needs an x86-64 host, because it runs the host's programs"
  vm_install qemu-system-x86_64:qemu-system-x86 busybox:busybox-static btrfs:btrfs-progs cpio:cpio chattr:e2fsprogs modprobe:kmod

  vm_dir=$(mktemp -d)
  trap 'chmod -R u+w "$vm_dir"; rm -r "$vm_dir"' EXIT # the caller may add read-only directories
  trap 'exit 130' INT                                 # QEMU exits with 0 after Ctrl-C
  vm_root=$vm_dir/root
  mkdir -p "$vm_root"/{bin,tools,proc,sys,dev,tmp,etc,root}
  echo 'root:x:0:0:root:/root:/bin/sh' >"$vm_root/etc/passwd"
  cp "$vm_scripts/vm-init" "$vm_root/init"

  echo "Building btrmesh"
  go -C "$vm_scripts/.." build -buildvcs=false -o "$vm_dir/btrmesh" ./cmd/btrmesh
  for program in "$vm_dir/btrmesh" busybox btrfs mkfs.btrfs mount cp chattr findmnt modprobe; do
    vm_add_program "$program"
  done
}

# vm_add_program NAME copies a program and its shared libraries into the guest.
vm_add_program() {
  local path
  path=$(command -v "$1") || die "$1 is not installed"
  cp -L "$path" "$vm_root/tools/"
  # ldd fails for a static program.
  { ldd "$path" 2>/dev/null | grep -o '/[^ ]*' || true; } | xargs -I{} cp -L --parents {} "$vm_root"
}

# vm_run RELEASE LIMIT SCRIPT [KERNEL_PARAMETERS] boots the kernel of a Debian release, runs the shell commands in SCRIPT
# and returns their exit status. LIMIT is a duration for timeout(1); 0 means no limit.
vm_run() {
  local release=$1 limit=$2 script=$3
  local kernel=${XDG_CACHE_HOME:-$HOME/.cache}/btrmesh-kernels/$release
  # Emulation makes the kernel's hardening and the self-tests of its ciphers expensive.
  local parameters="console=ttyS0 panic=-1 loglevel=4 mitigations=off init_on_alloc=0 cryptomgr.notests ${4:-}"

  "$vm_scripts/fetch-kernel" "$release" "$kernel" || exit
  printf '%s\n' "$script" >"$vm_root/script"
  (cd "$vm_root" && find . -print0 | cpio --null --create --format=newc --owner 0:0 --quiet) |
    cat - "$kernel/modules" >"$vm_dir/initramfs" || die "cannot pack the files of the virtual machine"

  echo "Starting the virtual machine"
  # --pdeathsig stops QEMU if this shell is killed, and --foreground lets Ctrl-C reach it.
  setpriv --pdeathsig TERM timeout --foreground "$limit" \
    qemu-system-x86_64 -icount shift=0,sleep=off -cpu Nehalem -m 3G -nodefaults -no-user-config -display none -no-reboot \
    -serial stdio -serial "file:$vm_dir/status" -kernel "$kernel/vmlinuz" -initrd "$vm_dir/initramfs" -append "$parameters" \
    </dev/null | sed --unbuffered 's/\r//g' || die "QEMU failed or exceeded its time limit"
  [ -s "$vm_dir/status" ] || die "the virtual machine stopped without a result"
  return "$(<"$vm_dir/status")"
}
