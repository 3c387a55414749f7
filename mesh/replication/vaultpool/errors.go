package vaultpool

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"

	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/stall"
	"btrmesh/internal/step"
	"btrmesh/vault/backend"
	"btrmesh/vault/repo"
	"btrmesh/vault/rest"
	"btrmesh/vault/sftp"
)

var errTakenOver = errors.New("another appliance has taken over the vault")

// raiseSizeLimit is the remedy for backend.ErrTooLarge. The list of a huge directory can exceed any fixed limit.
const raiseSizeLimit = "remove that limit; in nginx, set client_max_body_size 0"

// isOtherVault reports whether the location holds a repository other than the expected one, as with rotating disks.
func isOtherVault(err error) bool {
	return errors.Is(err, repo.ErrOtherRepository) || errors.Is(err, repo.ErrWrongKey)
}

// isAccessRefused reports whether err is an outage that waiting does not end, because a key or a login has changed.
func isAccessRefused(err error) bool {
	return errors.Is(err, backend.ErrDenied) || errors.Is(err, backend.ErrUntrusted) || errors.As(err, new(*sftp.HostKeyError))
}

// isDiskError reports whether err comes from a disk that is still mounted, but has failed or was pulled out.
func isDiskError(err error) bool { return errors.Is(err, syscall.EIO) }

// isOutage reports whether err means that the whole vault cannot be used.
func isOutage(err error) bool {
	return isOtherVault(err) || errors.Is(err, repo.ErrNoRepository) || errors.Is(err, backend.ErrUnavailable) ||
		errors.Is(err, backend.ErrDenied)
}

// isUnwritable reports whether err means that the vault can only be read, and is not known to be full.
func isUnwritable(err error) bool {
	return errors.Is(err, backend.ErrReadOnly) || errors.Is(err, backend.ErrRefused)
}

// describe returns a sentence, without its full stop, and hints for an error that keeps the vault from being used.
func (v *Vault) describe(err error) (problem string, hints hint.List) {
	problem, hints = v.diagnose(err)
	if isUnwritable(err) { // it is there
		return problem, hints
	}
	return problem, hints.Append(step.ForgetVault(v.name))
}

// diagnose is describe without the last resort.
func (v *Vault) diagnose(err error) (problem string, hints hint.List) {
	state := v.State()
	location := string(state.Location)
	addAgain := hint.VaultAdd.For(v.name, location)
	check := hint.VaultCheck.For(v.name)
	isMissing := errors.Is(err, repo.ErrNoRepository) || errors.Is(err, backend.ErrUnavailable)
	switch {
	case errors.Is(err, errTakenOver):
		return fmt.Sprintf("vault %s has been taken over by %s, so nothing is written to it", v.name, state.TakenOverBy),
			hint.List{addAgain.Switch("--take-over").Intro("to take it back")}
	case isOtherVault(err) && state.Location.Kind() == AtFriend:
		return fmt.Sprintf("your friend's appliance has another vault in the place of vault %s, as after a change of its disk", v.name),
			hint.List{hint.Say("ask your friend whether the right disk is mounted"), addAgain.Intro("to continue with the vault that is there")}
	case errors.Is(err, repo.ErrNoRepository) && state.Location.Kind() == AtFriend:
		return fmt.Sprintf("vault %s is gone from your friend's appliance", v.name), hint.List{
			addAgain.Intro("if your friend's disk was replaced, to copy everything again"),
			step.RecoverFrom(location).WithBlank("--as-of", "TIME").Intro("if an attacker has deleted it"),
		}
	case isOtherVault(err) && state.Location.IsDirectory():
		return fmt.Sprintf("vault %s is not at %s, which holds another vault", v.name, location),
			hint.List{hint.Say("plug in and mount the disk of %s", v.name), hint.VaultList}
	case isOtherVault(err):
		return fmt.Sprintf("vault %s is not at %s, which holds another vault", v.name, location), hint.List{hint.VaultList}
	case errors.Is(err, stall.ErrSilent):
		return fmt.Sprintf("vault %s cannot be used: the file system at %s does not answer", v.name, location),
			hint.List{hint.Shell("sudo dmesg | tail"), check.Intro("once its disk or server works again")}
	case isDiskError(err) && state.Location.IsDirectory():
		return fmt.Sprintf("vault %s cannot be used: the disk at %s reports input/output errors", v.name, location),
			hint.List{hint.Shell("sudo dmesg | tail"), check.Intro("once the disk works and is mounted again")}
	case errors.Is(err, backend.ErrReadOnly) && state.Location.IsDirectory():
		return fmt.Sprintf("vault %s cannot be written, because the file system at %s is read-only", v.name, location),
			append(fail.RemountHints(cmp.Or(v.Status().mountPoint, location)), hint.Sync.Intro("once it is writable"))
	case errors.Is(err, backend.ErrReadOnly) && state.Location.Kind() == AtFriend:
		return fmt.Sprintf("vault %s cannot be written, because your friend's disk is read-only", v.name),
			hint.List{hint.Status.ForOthers().Intro("ask your friend to run"), hint.Sync.Intro("once it is writable")}
	case isUnwritable(err):
		return fmt.Sprintf("vault %s cannot be written: %.300s", v.name, err), hint.List{
			hint.Sync.Intro("once it is writable and has room"),
			hint.VaultAdd.For(v.name).ForBlank("LOCATION").Intro("to continue with a writable copy of its files"),
		}
	case isMissing && state.Location.IsDirectory():
		return fmt.Sprintf("vault %s is not at %s; its disk may not be mounted", v.name, location), hint.List{hint.Shell("sudo mount -a"), check}
	case isOutage(err) && state.Location.Kind() == AtFriend:
		withoutAddress, _, _ := strings.Cut(location, "@")
		moved := hint.VaultAdd.For(v.name, withoutAddress+"@ADDRESS").Intro("if your friend's address has changed")
		return fmt.Sprintf("vault %s cannot be used: %.300s", v.name, err), append(slices.Clone(friendHints), check, moved)
	case errors.As(err, new(*sftp.HostKeyError)):
		return fmt.Sprintf("vault %s is not used, because its server was reinstalled or another machine poses as it: %.300s", v.name, err),
			hint.List{
				hint.Shell(sftp.ShowFingerprints).ForOthers().Intro("to see the true fingerprints, run this on the server"),
				addAgain.WithBlank("--host-key", "FINGERPRINT").Intro("if the new one is among them"),
			}
	case errors.Is(err, sftp.ErrLoginRefused):
		return fmt.Sprintf("vault %s cannot be used: %.300s", v.name, err), hint.List{addAgain.Intro("to install its key or enter a password")}
	case errors.Is(err, backend.ErrDenied) && state.Location.Kind() == OnSSHServer:
		return fmt.Sprintf("vault %s cannot be used: %.300s", v.name, err), hint.List{check.Intro("once the account may use the directory")}
	case errors.Is(err, backend.ErrUntrusted):
		return fmt.Sprintf("vault %s cannot be used: %.300s", v.name, err), hint.List{addAgain.WithBlank("--cacert", "FILE")}
	case errors.Is(err, rest.ErrAppendOnly):
		return fmt.Sprintf("vault %s cannot be used: %v", v.name, rest.ErrAppendOnly),
			hint.List{hint.Sync.Intro("once the server allows deleting")}
	case errors.Is(err, backend.ErrDenied) && !state.Location.IsDirectory():
		return fmt.Sprintf("vault %s cannot be used: %.300s", v.name, err), hint.List{addAgain.WithBlank("--credentials", "FILE")}
	}
	return fmt.Sprintf("vault %s cannot be used: %.300s", v.name, err), hint.List{check}
}

// Error is an error for users that keeps its cause.
type Error struct {
	Explained *problem.Error
	Cause     error
}

func (e *Error) Error() string { return e.Explained.Error() }

// Explanation returns the error for users.
func (e *Error) Explanation() *problem.Error { return e.Explained }

// Unwrap returns the explanation and the cause.
func (e *Error) Unwrap() []error { return []error{e.Explained, e.Cause} }

// explain converts the errors of the storage and the repository to errors for users. It returns others unchanged.
func (v *Vault) explain(err error) error {
	locked, isLocked := errors.AsType[*repo.LockedError](err)
	switch {
	case errors.As(err, new(*Error)):
		return err
	case isLocked && locked.IsAppliance:
		return &Error{fail.VaultLocked(v.name, locked.Host, locked.Time).Hint(unlockHint(v.name)), err}
	case isLocked:
		return &Error{fail.VaultLocked(v.name, locked.Host, locked.Time), err}
	case errors.Is(err, ErrRewritten):
		outdated := problem.Errorf(problem.CodeSnapshotNotFound, "restic has rewritten snapshots in vault %s. Repeat the command.", v.name)
		return &Error{outdated, err}
	case errors.Is(err, repo.ErrDamaged):
		return &Error{problem.Errorf(problem.CodeReplicaDamaged, "vault %s has damaged snapshots whose data cannot be told from unused data.", v.name).
			Fact("if a check and the next run do not repair them, delete them").Hint(hint.VaultCheck.For(v.name)), err}
	case errors.Is(err, backend.ErrTooLarge):
		return &Error{problem.Errorf(problem.CodeRunFailed, "vault %s has refused a file: %v.", v.name, backend.ErrTooLarge).
			Fact(raiseSizeLimit).Hint(hint.Sync.Intro("once the limit is removed")), err}
	case errors.Is(err, rest.ErrDiskFull):
		return &Error{problem.Errorf(problem.CodeNoSpace, "vault %s is full, because your friend's disk is. Ask your friend to free space.", v.name).
			Hint(hint.Space.ForOthers().Intro("ask your friend to run")), err}
	case errors.Is(err, backend.ErrFull) && v.State().Location.Kind() == AtFriend:
		full := problem.Errorf(problem.CodeNoSpace, "vault %s is full. Ask your friend for a larger quota.", v.name).
			Fact("deleted files count until they expire, so keeping fewer snapshots helps only then").
			Hint(hint.GuestLimit.ForBlank("NAME").WithBlank("--quota", "SIZE").ForOthers().Intro("ask your friend to run"))
		return &Error{full, err}
	case errors.Is(err, backend.ErrFull):
		return &Error{fail.VaultFull(v.name), err}
	case isOutage(err), errors.Is(err, errTakenOver), isUnwritable(err):
		problem, hints := v.describe(err)
		return &Error{fail.PoolAbsent(problem, hints), err}
	}
	return err
}
