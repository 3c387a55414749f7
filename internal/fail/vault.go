package fail

import (
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
)

// VaultOnSource reports that the directory of a vault is on the disks that it is meant to protect.
func VaultOnSource(location, pool string) *problem.Error {
	return problem.Errorf(problem.CodeSelfTarget, "%s is in pool %s, so a vault there would be lost together with that pool's shares.",
		location, pool).Fact("choose a directory on another disk, or a bucket")
}

// VaultNotFound reports an unknown vault.
func VaultNotFound(vault string) *problem.Error {
	return problem.Fail(problem.CodeVaultNotFound, "vault", vault)
}

// VaultLocked reports that another program holds a lock that excludes the work.
func VaultLocked(vault, host string, since time.Time) *problem.Error {
	return problem.Fail(problem.CodeVaultLocked, "vault", vault, "host", host, "since", since.UTC().Format(time.RFC3339))
}

// VaultFull reports that the storage of a vault has no room.
func VaultFull(vault string) *problem.Error { return problem.Fail(problem.CodeNoSpace, "vault", vault) }

// RemountHints make the file system at a mount point writable again.
func RemountHints(mountPoint string) hint.List {
	return hint.List{
		hint.Shell("sudo mount -o remount,rw %s", mountPoint),
		hint.Shell("sudo dmesg | tail").Intro("if that fails, look for errors of the disk, and repair or replace it"),
	}
}

// NeedsBtrfs reports that the copy in a vault cannot be used in the requested way.
func NeedsBtrfs(vault string) *problem.Error {
	return problem.Usage("this needs a copy in a btrfs pool, but the copy is in vault %s.", vault).
		Fact("restore, rollback and recover can read from a vault")
}

// GuestNotFound reports that no guest has a name.
func GuestNotFound(guest string) *problem.Error {
	return problem.Fail(problem.CodeGuestNotFound, "guest", guest)
}

// VaultKeyRevoked reports that another program has removed the key of a vault.
func VaultKeyRevoked(vault string) *problem.Error {
	return problem.Errorf(problem.CodeWrongKey,
		"the recovery sheet no longer opens vault %s, because its key was changed or removed. The vault does not count as a copy.", vault).
		Hint(hint.VaultConfirm.For(vault).Intro("to enter its new password")).
		Hint(hint.VaultRekey.For(vault).Intro("to get a new sheet instead"))
}

// VaultNotAdded reports a location that was given in the place of a vault's name.
func VaultNotAdded(location string) *problem.Error {
	return problem.Usage("first add a vault at %s, and then give its name as the target.", location).
		Hint(hint.VaultAdd.ForBlank("NAME").For(location))
}

// HostKeyNeeded asks the owner to confirm the fingerprint of an SSH server. problem is a sentence without its full stop.
func HostKeyNeeded(trouble, fingerprint string) *problem.Error {
	return problem.Fail(problem.CodeHostKeyNeeded, "text", trouble+".", problem.ArgHostKey, fingerprint)
}

// SSHKeyRefused says how to install a key on an SSH server.
func SSHKeyRefused(host, user, publicKey string) *problem.Error {
	text := host + " does not accept the SSH key for " + user + " yet."
	return problem.Fail(problem.CodeLoginNeeded, "text", text, problem.ArgPublicKey, publicKey).
		Fact("add this line to .ssh/authorized_keys in that account's home, and try again:").Fact("%s", publicKey)
}

// SSHKeyBlockRefused is like SSHKeyRefused for ProFTPD, which needs the key as a block of lines.
func SSHKeyBlockRefused(host, user, publicKey string, block []string) *problem.Error {
	e := SSHKeyRefused(host, user, publicKey)
	const instruction = "the server is ProFTPD; add these lines, without indentation, to that account's authorized keys, and try again:"
	e.Facts = phrase.Each(append([]string{instruction},
		block...))
	return e
}
