package runs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/sendstream"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/pools"
	"btrmesh/state"
	"btrmesh/stream"
	"btrmesh/stream/wire"
)

// endedBy returns a context cancelled with cause, or an active context if cause is nil.
func endedBy(t *testing.T, cause error) context.Context {
	t.Helper()
	ctx, cancel := context.WithCancelCause(t.Context())
	if cause != nil {
		cancel(cause)
	}
	t.Cleanup(func() { cancel(nil) })
	return ctx
}

func TestVerdict_StateAndCause(t *testing.T) {
	broken := errors.New("broken")
	for name, c := range map[string]struct {
		cause, err error
		want       state.RunState
		why        error
	}{
		"an error":       {nil, broken, state.Failed, broken},
		"cancelled here": {ErrCancelled, broken, state.Cancelled, ErrCancelled},
		"cancelled there": {
			nil, &wire.Refusal{Code: wire.Cancelled}, state.Cancelled, &wire.Refusal{Code: wire.Cancelled},
		},
		"refused there": {
			nil, &wire.Refusal{Code: wire.NoSpace}, state.Failed, &wire.Refusal{Code: wire.NoSpace},
		},
		"the daemon stops":        {context.Canceled, broken, state.Paused, errStopping},
		"cancelled, then refused": {ErrCancelled, &wire.Refusal{Code: wire.NoSpace}, state.Cancelled, ErrCancelled},
		"the target's daemon stops": {
			nil, &wire.Refusal{Code: wire.ShuttingDown}, state.Failed, &wire.Refusal{Code: wire.ShuttingDown},
		},
	} {
		got, why := Verdict(endedBy(t, c.cause), c.err)
		if got != c.want || !errors.Is(why, c.why) {
			t.Errorf("%s: %s because of %v, want %s because of %v", name, got, why, c.want, c.why)
		}
	}
}

func TestAbortOf_Codes(t *testing.T) {
	for name, c := range map[string]struct {
		cause, err error
		want       wire.RefusalCode
	}{
		"an error":           {nil, errors.New("broken"), wire.IO},
		"cancelled":          {ErrCancelled, errors.New("broken"), wire.Cancelled},
		"the daemon stops":   {context.Canceled, errors.New("broken"), wire.Paused},
		"no common snapshot": {nil, &NoCommonError{Reason: "gone"}, wire.NoParent},
	} {
		if got, text := AbortOf(endedBy(t, c.cause), c.err); got != c.want || text == "" {
			t.Errorf("%s: %s %q, want %s", name, got, text, c.want)
		}
	}
}

func TestRefusalOf_Codes(t *testing.T) {
	wrap := func(err error) error { return fmt.Errorf("receive photos: %w", err) }
	for name, c := range map[string]struct {
		cause, err error
		want       wire.RefusalCode
	}{
		"a refusal stays":           {nil, wrap(&wire.Refusal{Code: wire.NoParent}), wire.NoParent},
		"the grant was withdrawn":   {ErrDenied, wrap(ErrDenied), wire.NotGranted},
		"cancelled here":            {ErrCancelled, wrap(ErrCancelled), wire.Cancelled},
		"another run began":         {errSuperseded, wrap(errSuperseded), wire.IO},
		"the connection broke":      {nil, wrap(stream.ErrLost), wire.IO},
		"goodbye":                   {nil, wrap(stream.ErrGoodbye), wire.IO},
		"the daemon stops":          {context.Canceled, wrap(context.Canceled), wire.ShuttingDown},
		"bad stream":                {nil, wrap(sendstream.ErrInvalid), wire.BadStream},
		"bad wire":                  {nil, wrap(wire.ErrBadStream), wire.BadStream},
		"full":                      {nil, wrap(syscall.ENOSPC), wire.NoSpace},
		"quota":                     {nil, wrap(syscall.EDQUOT), wire.QuotaExceeded},
		"modified":                  {nil, wrap(receive.ErrModified), wire.ReplicaModified},
		"no parent":                 {nil, wrap(receive.ErrNoParent), wire.NoParent},
		"a broken disk":             {nil, wrap(syscall.EIO), wire.IO},
		"denied, and then it broke": {ErrDenied, wrap(syscall.EIO), wire.NotGranted},
	} {
		if got := RefusalOf(endedBy(t, c.cause), c.err); got.Code != c.want || got.Code != wire.NoParent && got.Text == "" {
			t.Errorf("%s: %v, want %s", name, got, c.want)
		}
	}
}

func TestExplain_MessagesAndHints(t *testing.T) {
	e := Explainer{
		Here: "nas-a", There: "nas-b",
		Task: state.Task{
			Name: "photos-nas-b", Share: "photos", PoolName: "tank", TargetPool: "backup",
			Progress: state.Progress{LastCommitted: "20260101T000000Z"},
		},
	}
	refusal := func(code wire.RefusalCode, args ...string) error {
		peerArgs := map[string]string{"cures": "rm -rf /", "target": "nas-x"} // arguments that a peer must not control
		for i := 0; i < len(args); i += 2 {
			peerArgs[args[i]] = args[i+1]
		}
		return fmt.Errorf("offer photos: %w", &wire.Refusal{Code: code, Text: "it says no", Args: peerArgs})
	}
	for name, c := range map[string]struct {
		err        error
		code, text string
		hint       string
	}{
		"not granted": {
			refusal(wire.NotGranted), problem.CodeNotGranted, "nas-b does not let nas-a write into pool backup.",
			"on nas-b: sudo btrmesh pool allow backup nas-a",
		},
		"no such pool": {
			refusal(wire.PoolNotFound, "pools", "tank, 1 GiB free"), problem.CodePoolNotFound,
			`nas-b has no pool "backup".`, "btrmesh pool list --on nas-b",
		},
		"service off": {
			refusal(wire.ServiceOff), problem.CodeServiceOff, "the replication service is off on nas-b.",
			"on nas-b: sudo btrmesh service on",
		},
		"no space": {
			refusal(wire.NoSpace, "free", "1.0 MiB", "need", "2.0 MiB", "reserve", "5%"), problem.CodeNoSpace,
			"nas-b:backup has 1.0 MiB free, the run needs ~2.0 MiB and the reserve is 5%. Nothing was sent.", "",
		},
		"it filled up": {refusal(wire.NoSpace), problem.CodeNoSpace, "nas-b:backup: it says no.", ""},
		"quota": {
			fmt.Errorf("offer photos: %w", pools.Room{Quota: 2 << 20, Used: 1 << 20}.Refuse(3<<20)),
			problem.CodeQuotaExceeded,
			"nas-a has used 1.00 of 2.0 MiB granted in nas-b:backup; this run needs ~3.0 MiB.",
			"on nas-b: sudo btrmesh pool allow backup nas-a --quota 1G",
		},
		"changed by hand": {
			refusal(wire.ReplicaModified), problem.CodeReplicaModified,
			"photos@nas-a on nas-b was made writable by hand; it was left untouched.", "",
		},
		"removed": {
			refusal(wire.NotMember), problem.CodePeerRemoved, "nas-b no longer accepts nas-a as a member.",
			"on nas-b: sudo btrmesh appliance keep nas-a",
		},
		"removed, by TLS": {
			&stream.RemovedError{}, problem.CodePeerRemoved, "nas-b no longer accepts nas-a as a member.",
			"on nas-b: sudo btrmesh appliance keep nas-a",
		},
		"busy":         {refusal(wire.Busy), "busy", "nas-b: it says no.", ""},
		"unknown code": {refusal("of_later"), "of_later", "nas-b: it says no.", ""},
		"unreachable": {
			&stream.UnreachableError{Tried: []stream.Attempt{{Addr: "10.0.0.2:7945", Why: "refused"}}},
			problem.CodePeerUnreachable, "nas-b did not answer at 10.0.0.2:7945 (refused).", "",
		},
		"no address": {&stream.UnreachableError{}, problem.CodePeerUnreachable, "nas-b has no known address.", ""},
		"tcp alone": {
			fmt.Errorf("begin photos: %w", &stream.NoTCPError{Addr: "10.0.0.2:7945", Why: "refused"}),
			problem.CodePeerUnreachable,
			"nas-b does not answer over TCP at 10.0.0.2:7945 (refused), and its lanes are set to tcp.",
			"sudo btrmesh appliance lanes nas-b auto",
		},
		"quic alone": {
			fmt.Errorf("begin photos: %w", &stream.NoUDPError{}), problem.CodePeerUnreachable,
			"nas-b does not answer over UDP, only over TCP, and its lanes are set to quic.",
			"sudo btrmesh appliance lanes nas-b auto",
		},
		"other protocol": {
			&wire.ProtocolError{Ours: wire.Range{Min: 1, Max: 1}, Theirs: wire.Range{Min: 2, Max: 3}},
			problem.CodeProtocolMismatch, "nas-b speaks protocol 3, this daemon needs 1: upgrade btrmesh on nas-a.",
			"",
		},
		"no common": {
			&NoCommonError{Estimate: 1 << 20}, problem.CodeNoCommonSnapshot,
			"photos-nas-b has no snapshot in common with nas-b any more; a full send of ~1.0 MiB is needed.",
			"sudo btrmesh task run photos-nas-b --full",
		},
		"pool gone": {
			&pools.Error{
				View: pools.View{
					Name: "tank", Path: "/mnt2/tank",
				}.Absent("there is no directory /mnt2/tank", hint.Text("sudo mount DEVICE /mnt2/tank")),
			}, problem.CodePoolAbsent, "pool tank is not mounted: there is no directory /mnt2/tank.", "sudo mount DEVICE /mnt2/tank",
		},
		"share gone": {
			&ShareGoneError{Share: "photos", Err: syscall.ENOENT}, problem.CodeShareNotFound,
			`no share "photos" on nas-a.`, "sudo btrmesh restore photos-nas-b --as photos",
		},
		"a directory": {
			&ShareGoneError{Share: "photos", Err: btrfs.ErrNotSubvolume}, problem.CodeNotASubvolume,
			"tank/photos is a directory, not a btrfs subvolume, so it cannot be snapshotted.", "",
		},
		"a namesake": {
			&ShareGoneError{Share: "photos", Err: ErrNamesake}, problem.CodeShareNotFound,
			"the share photos is gone; a different subvolume now has its name.", "btrmesh share list",
		},
		"another ENOENT": {syscall.ENOENT, problem.CodeInternal, "no such file or directory.", ""},
		"swap file": {
			syscall.ETXTBSY, "swap_file", "photos holds an active swap file, so it cannot be snapshotted.",
			"sudo swapoff FILE",
		},
		"connection lost":  {fmt.Errorf("send: %w", stream.ErrLost), "connection_lost", "nas-b: connection lost.", ""},
		"cancelled":        {ErrCancelled, problem.CodeRunCancelled, "cancelled.", ""},
		"the daemon stops": {errStopping, problem.CodeInterrupted, "the daemon is stopping.", ""},
		"it was asleep": {
			fmt.Errorf("send: %w", sendstream.ErrInvalid), problem.CodeInterrupted,
			"the send was interrupted, possibly by a system suspend; the next run resumes it.", "",
		},
		"anything else": {errors.New("odd"), problem.CodeInternal, "odd.", ""},
	} {
		got := e.Explain(c.err)
		if got.Code != c.code || got.Msg.String() != c.text {
			t.Errorf("%s: %s: %q, want %s: %q", name, got.Code, got.Msg, c.code, c.text)
		}
		if slices.Contains(got.Hints.Strings(), "rm -rf /") {
			t.Errorf("%s: a hint contains text supplied by the peer", name)
		}
		if c.hint != "" && !strings.Contains(strings.Join(got.Hints.Strings(), "\n"), c.hint) {
			t.Errorf("%s: hints are %q, want %q", name, got.Hints, c.hint)
		}
	}
}
