package runs

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"syscall"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/sendstream"
	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/hook"
	"btrmesh/mesh/core/pools"
	"btrmesh/state"
	"btrmesh/stream"
	"btrmesh/stream/transfer"
	"btrmesh/stream/wire"
)

// Causes for ending a run locally.
var (
	errStopping  = errors.New("the daemon is stopping")
	ErrCancelled = errors.New("cancelled")
	ErrTurnedOff = errors.New("replication was turned off")
	ErrDenied    = errors.New("the grant was withdrawn")
	ErrRemoved   = errors.New("the other appliance was removed from the mesh")
	// errSuperseded ends an incoming run that its source has already abandoned.
	errSuperseded = errors.New("the source began another run")
)

// PausedError ends a run because the window of its task ended.
type PausedError struct{ Until string } // "until 22:00"

func (e *PausedError) Error() string { return e.Until + ", when its window opens" }

// ShareGoneError reports that a task's share is missing or is not a subvolume.
type ShareGoneError struct {
	Share string
	Err   error
	// AbsorbedBy names the enclosing share if that has ordinary files at the path of this one, and copies them.
	AbsorbedBy string
}

func (e *ShareGoneError) Error() string { return fmt.Sprintf("share %s: %v", e.Share, e.Err) }

func (e *ShareGoneError) Unwrap() error { return e.Err }

// ErrNamesake reports that a task's share is gone and its name now refers to a subvolume at another path.
var ErrNamesake = errors.New("another subvolume has its name")

// NoCommonError reports that source and target share no snapshot, so a full send is required.
type NoCommonError struct {
	Reason   string
	Estimate int64
}

func (e *NoCommonError) Error() string { return "no common snapshot: " + e.Reason }

// Refused reports whether err is a peer's refusal with the given code.
func Refused(err error, code wire.RefusalCode) bool {
	return errors.Is(err, &wire.Refusal{Code: code})
}

// Verdict returns the final state and the cause of an unsuccessful run. The run is cancelled if an
// operator on either side cancelled it, paused if its window closed, it was turned off or the daemon is
// stopping, and failed otherwise.
func Verdict(ctx context.Context, err error) (state.RunState, error) {
	cause := context.Cause(ctx)
	switch {
	case cause == nil && Refused(err, wire.Cancelled):
		return state.Cancelled, err
	case cause == nil && errors.Is(err, transfer.ErrBehind):
		return state.Paused, transfer.ErrBehind
	case cause == nil:
		return state.Failed, err
	case errors.Is(cause, ErrCancelled):
		return state.Cancelled, cause
	case errors.As(cause, new(*PausedError)), errors.Is(cause, ErrTurnedOff):
		return state.Paused, cause
	case errors.Is(cause, ErrRemoved), errors.As(cause, new(*wire.Refusal)), errors.As(cause, new(*pools.Error)):
		return state.Failed, cause
	}
	return state.Paused, errStopping // the only remaining cause is shutdown; the run resumes after a restart
}

// AbortOf converts the Verdict of a run into the code and text sent to its target.
func AbortOf(ctx context.Context, err error) (wire.RefusalCode, string) {
	next, why := Verdict(ctx, err)
	refusal := (*wire.Refusal)(nil)
	switch {
	case errors.As(why, &refusal):
		return refusal.Code, withoutPaths(refusal.Text)
	case next == state.Cancelled:
		return wire.Cancelled, "cancelled on the source"
	case next == state.Paused, errors.Is(why, sendstream.ErrDiverged): // the source restarts a diverged run
		return wire.Paused, withoutPaths(why.Error())
	case errors.As(why, new(*NoCommonError)):
		return wire.NoParent, why.Error()
	}
	return wire.IO, withoutPaths(why.Error())
}

// Explainer turns the errors of a task into messages for the operator. The target fills it in from
// the source's point of view, so that both sides show the same message.
type Explainer struct {
	Here, There string // source and target
	Task        state.Task
}

// failure calls problem.Fail with the task's names as additional arguments.
func (e Explainer) failure(code string, args ...any) *problem.Error {
	t := e.Task
	names := []any{
		"source", e.Here, "target", e.There, "pool", t.TargetPool, "task", t.Name, "share", t.Share,
		"replica", t.Replica() + "@" + e.Here,
	}
	return problem.Fail(code, append(names, args...)...)
}

// selfExplained is an error whose cause, such as a full disk, is not about the task's own pool.
type selfExplained interface {
	error
	Explanation() *problem.Error
}

// Explain converts err into a user-facing error with hints.
func (e Explainer) Explain(err error) *problem.Error {
	var (
		refused *wire.Refusal
		silent  *stream.UnreachableError
		other   *certs.MismatchError
		version *wire.ProtocolError
		outside *stream.RemovedError
		noTCP   *stream.NoTCPError
		none    *NoCommonError
		full    *state.FullError
		busy    *btrfs.InUseError
		hooked  *hook.Error
		damaged *btrfs.UnreadableError
	)
	if self, ok := errors.AsType[selfExplained](err); ok {
		return self.Explanation()
	}
	if gone, ok := errors.AsType[*ShareGoneError](err); ok && gone.AbsorbedBy != "" {
		return fail.PartAbsorbed(e.Task.PoolName, e.Task.Share, gone.AbsorbedBy, e.Task.Name)
	}
	switch {
	case errors.As(err, &refused):
		return e.Refusal(refused, e.There)
	case errors.As(err, &silent):
		return fail.PeerUnreachable(e.There, TriedOf(silent))
	case errors.As(err, &other):
		return fail.PeerReplaced(e.There, other.Shown.Short())
	case errors.As(err, &version):
		return e.protocolMismatch(version)
	case errors.As(err, &outside):
		return e.failure(problem.CodePeerRemoved, "from", e.There, "why", outside.Why)
	case errors.As(err, &noTCP):
		return fail.TCPBlocked(e.There, noTCP.Addr, noTCP.Why)
	case errors.As(err, new(*stream.NoUDPError)):
		return fail.UDPBlocked(e.There, "TCP")
	case errors.As(err, &none):
		return e.failure(problem.CodeNoCommonSnapshot, "need", quantity.IEC.Size(none.Estimate))
	case errors.As(err, &full):
		return StateFull(full)
	case errors.Is(err, btrfs.ErrNotSubvolume):
		at := e.Task.PoolName + "/" + e.Task.Share
		if known, ok := errors.AsType[*btrfs.Error](err); ok {
			at = known.Path
		}
		return fail.NotASubvolume(at)
	case errors.Is(err, ErrNamesake):
		return fail.ShareShadowed(e.Task.Share)
	case errors.As(err, new(*ShareGoneError)) && errors.Is(err, fs.ErrNotExist):
		restorable := ""
		if e.Task.LastCommitted != "" && e.Task.ReceivedFrom.IsZero() {
			restorable = e.Task.Name
		}
		return fail.ShareLost(e.Task.Share, e.Here, restorable)
	case errors.Is(err, syscall.ENOSPC):
		return e.failure(problem.CodeNoSpace, "full", e.Task.PoolName)
	case errors.Is(err, syscall.EDQUOT):
		return e.failure(problem.CodeQuotaExceeded, "full", e.Task.PoolName)
	case errors.As(err, &busy):
		return e.failure(problem.CodeShareInUse, "by", strings.Join(busy.By, ", "))
	case errors.As(err, &damaged):
		return fail.FileUnreadable(e.Task.Share, damaged.Path, e.Task.LastCommitted)
	case errors.As(err, &hooked):
		return fail.HookFailed(hooked.Hook, hooked.Err, hooked.Said, hooked.Cure)
	case errors.Is(err, syscall.ETXTBSY):
		return e.failure(problem.CodeSwapFile)
	case errors.Is(err, syscall.ENAMETOOLONG):
		return e.failure(problem.CodePathTooLong, "why", err)
	case lostBy(err) != nil:
		return fail.ConnectionLost(e.There, lostBy(err))
	case errors.Is(err, errStopping), errors.Is(err, ErrTurnedOff):
		return problem.Errorf(problem.CodeInterrupted, "%v.", err)
	case errors.Is(err, sendstream.ErrInvalid): // the kernel restarted the stream partway through
		return problem.Errorf(problem.CodeInterrupted,
			"the send was interrupted, possibly by a system suspend; the next run resumes it.")
	case errors.Is(err, ErrRemoved), errors.Is(err, certs.ErrNotMember):
		return fail.PeerRemoved(e.There)
	case errors.As(err, new(*PausedError)), errors.Is(err, transfer.ErrBehind):
		return problem.Errorf(problem.CodeRunPaused, "%v.", err)
	case errors.Is(err, ErrCancelled):
		return problem.Errorf(problem.CodeRunCancelled, "%v.", err)
	}
	return problem.AsError(err)
}

// protocolMismatch names the appliance that needs an upgrade.
func (e Explainer) protocolMismatch(err *wire.ProtocolError) *problem.Error {
	if wire.IsTooOld(err.Version) {
		return fail.PeerTooOld(e.There, shell.Plain(err.Version))
	}
	if err.Theirs == (wire.Range{}) {
		return fail.UnknownProtocol(e.There, err.Ours.Max)
	}
	outdated, needed := e.There, err.Ours.Min
	if err.Theirs.Min > err.Ours.Max {
		outdated, needed = e.Here, err.Ours.Max
	}
	return fail.ProtocolMismatch(e.There, err.Theirs.Max, needed, outdated)
}

// Refusal explains a refusal by the target. from is the target's name when called on the source,
// and empty on the target. Only known arguments are copied from the refusal, so that a peer cannot
// inject a command into the hints.
func (e Explainer) Refusal(refusal *wire.Refusal, from string) *problem.Error {
	args := []any{"from", from, "why", strings.TrimSuffix(refusal.Text, "."), problem.ArgSizes, refusal.Args[problem.ArgSizes]}
	for _, figure := range []string{"free", "need", "reserve", "used", "enough", "pools", "replicas", "own", "crowded", "before", "frees"} {
		args = append(args, figure, refusal.Args[figure])
	}
	if since, err := time.Parse(time.DateOnly, refusal.Args["since"]); err == nil {
		args = append(args, "since", since)
	}
	if reverse := refusal.Args["homeward"]; state.CheckTask(reverse) == nil {
		args = append(args, "homeward", reverse)
	}
	if promoted := refusal.Args["promoted"]; receive.CheckShareName(promoted) == nil { // the commands of a failback take this name
		args = append(args, "share", promoted)
	}
	if refusal.Args["unlisted"] != "" {
		args = append(args, "unlisted", e.Task.Replica())
	}
	return e.failure(refusal.Code.String(), args...)
}

// TriedOf formats the addresses that were dialled and the error for each.
func TriedOf(gone *stream.UnreachableError) string {
	tried := make([]string, 0, len(gone.Tried))
	for _, a := range gone.Tried {
		tried = append(tried, a.Addr+" ("+a.Why+")")
	}
	return strings.Join(tried, " nor ")
}

// StateFull returns the user-facing error for a full state directory.
func StateFull(full *state.FullError) *problem.Error {
	return fail.StateFull(full.Dir, quantity.Size(full.FreeBytes), full.Qgroup)
}

// lostBy returns the connection error that err wraps, or nil if there is none.
func lostBy(err error) error {
	for _, how := range []error{stream.ErrLost, stream.ErrGoodbye, stream.ErrStalled, stream.ErrHung} {
		if errors.Is(err, how) {
			return how
		}
	}
	return nil
}

// RefusalOf converts the error that ended an incoming run into a refusal. The refusal is sent to
// the source and recorded in the history of both sides.
func RefusalOf(ctx context.Context, err error) *wire.Refusal {
	refusal, outside, gone := (*wire.Refusal)(nil), (*stream.RemovedError)(nil), (*pools.Error)(nil)
	cause := context.Cause(ctx)
	switch {
	case errors.As(err, &refusal):
		return refusal
	case errors.As(err, &outside), errors.As(cause, &outside):
		return &wire.Refusal{Code: wire.NotMember, Text: outside.Error()}
	case errors.Is(cause, ErrDenied):
		return &wire.Refusal{Code: wire.NotGranted, Text: ErrDenied.Error()}
	case errors.Is(cause, ErrRemoved):
		return &wire.Refusal{Code: wire.NotMember, Text: ErrRemoved.Error()}
	case errors.As(cause, &gone):
		return &wire.Refusal{Code: wire.PoolAbsent, Text: gone.Error()}
	case errors.Is(cause, errSuperseded):
		return &wire.Refusal{Code: wire.IO, Text: errSuperseded.Error()}
	case errors.Is(cause, ErrTurnedOff):
		return &wire.Refusal{Code: wire.ServiceOff, Text: "the replication service was turned off on the target"}
	case errors.Is(cause, ErrCancelled):
		return &wire.Refusal{Code: wire.Cancelled, Text: "cancelled on the target"}
	case lostBy(err) != nil:
		return &wire.Refusal{Code: wire.IO, Text: lostBy(err).Error()}
	case cause != nil:
		return &wire.Refusal{Code: wire.ShuttingDown, Text: errStopping.Error()}
	case errors.Is(err, sendstream.ErrInvalid), errors.Is(err, wire.ErrBadStream):
		return &wire.Refusal{Code: wire.BadStream, Text: err.Error()}
	case errors.Is(err, syscall.ENOSPC):
		return &wire.Refusal{Code: wire.NoSpace, Text: "the pool filled up; the partial transfer is discarded"}
	case errors.Is(err, syscall.EDQUOT):
		return &wire.Refusal{
			Code: wire.QuotaExceeded, Text: "the quota of the pool is used up; the partial transfer is discarded",
		}
	case errors.Is(err, receive.ErrModified):
		return &wire.Refusal{Code: wire.ReplicaModified, Text: err.Error()}
	case errors.Is(err, receive.ErrNoParent):
		return &wire.Refusal{Code: wire.NoParent, Text: err.Error()}
	}
	return &wire.Refusal{Code: wire.IO, Text: err.Error()}
}

// ReasonOf returns the error message of a run without its final full stop.
func ReasonOf(rec state.Run) phrase.Text { return ToldOf(rec).Msg.Clause() }
