package main

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"btrmesh/btrfs"
	"btrmesh/btrfs/sendstream"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
)

func debugSendCommand() leaf {
	return leaf{
		name: "send",
		args: []string{"SNAPSHOT"}, local: true, run: runDebugSend,
		flags: []cli.Flag{
			flagParent.define("send only the changes since the snapshot `PARENT`, which the receiver has", "p"),
			flagClones.define("share extents with the snapshot `CLONE`, which the receiver has; may be repeated", "c"),
			flagProto.define("use stream version `N`, 1 or 2 (default: 1, or 2 with --compressed-data)"),
			flagCompressedData.define("send compressed extents without decompressing them"),
			flagFile.define("write to the new file `FILE`, which is removed on failure", "f"),
		},
		help: commandDoc{
			summary:  "Write the stream of a read-only snapshot, like btrfs send",
			examples: []string{"sudo btrmesh debug send /mnt/tank/tuesday -p /mnt/tank/monday -f tuesday.stream"},
		},
	}
}

// sendResult is the JSON output of debug send.
type sendResult struct {
	Snapshot string `json:"snapshot"` // its name
	Kind     string `json:"kind"`
	Version  uint32 `json:"version"` // of the stream
	Bytes    int64  `json:"bytes"`
	TookMS   int64  `json:"took_ms"`
}

// runDebugSend writes one stream. A second Ctrl-C ends the process even if the reader has stalled.
func runDebugSend(s *session) error {
	version, err := streamVersion(s.number(flagProto), s.has(flagCompressedData))
	if err != nil {
		return err
	}
	if s.out.terminal && s.text(flagFile) == "" {
		return problem.Usage("cannot write a stream to a terminal.").
			Hint(hint.DebugSend.For(s.arg(0)).Redirected("> FILE"))
	}
	if err := s.needRoot(); err != nil {
		return err
	}
	defer context.AfterFunc(s.ctx, func() { signal.Reset(syscall.SIGINT, syscall.SIGTERM) })()
	request, err := s.sendRequest(version)
	if err != nil {
		return err
	}
	began := time.Now()
	stats, err := s.sendTo(s.text(flagFile), request)
	if err != nil {
		return sendError(s.ctx, err)
	}
	return s.printSent(sendResult{
		Snapshot: filepath.Base(filepath.Clean(s.arg(0))), Kind: streamKind(request.Parent),
		Version: version, Bytes: stats.Bytes, TookMS: time.Since(began).Milliseconds(),
	})
}

// streamVersion returns the stream version for the value of --proto, which is 0 if it was not given.
func streamVersion(asked int64, compressed bool) (uint32, error) {
	switch {
	case asked > 2:
		return 0, problem.Usage("there is no --proto %d.", asked).Fact("give 1 or 2")
	case asked == 1 && compressed:
		return 0, problem.Usage("--compressed-data needs --proto 2.")
	case asked == 2 || compressed:
		return 2, nil
	}
	return 1, nil
}

// streamKind is "full" or "incremental".
func streamKind(parent btrfs.UUID) string {
	if parent.IsZero() {
		return "full"
	}
	return "incremental"
}

// sendRequest resolves the snapshots named on the command line.
func (s *session) sendRequest(version uint32) (btrfs.SendRequest, error) {
	r := btrfs.SendRequest{Version: version, Compressed: s.has(flagCompressedData)}
	newest, err := btrfs.StreamVersion()
	if err != nil {
		return r, err
	}
	if version > newest {
		return r, codeOldKernel.errorf("this kernel makes streams of version %d at most.", newest).
			Fact("omit --proto and --compressed-data")
	}
	if r.Snapshot, err = snapshotAt(s.arg(0)); err != nil {
		return r, err
	}
	if parent := s.text(flagParent); parent != "" {
		if r.Parent, err = snapshotAt(parent); err != nil {
			return r, err
		}
	}
	return r, nil
}

// snapshotAt returns the UUID of the read-only subvolume at path.
func snapshotAt(path string) (btrfs.UUID, error) {
	sub, err := subvolumeAt(path)
	if err != nil {
		return btrfs.UUID{}, err
	}
	if !sub.ReadOnly {
		return btrfs.UUID{}, codeNotReadOnly.errorf("%s is writable; only a read-only snapshot can be sent.", path).
			Hint(hint.Shell("sudo btrfs subvolume snapshot -r %s %s", path, filepath.Clean(path)+".snapshot"))
	}
	return sub.UUID, nil
}

// planSend prepares the send with the clone sources from the command line.
func (s *session) planSend(pool *btrfs.Pool, r btrfs.SendRequest) (btrfs.Plan, error) {
	var clones []btrfs.UUID
	for _, path := range s.many(flagClones) {
		clone, err := snapshotAt(path)
		if err != nil {
			return nil, err
		}
		clones = append(clones, clone)
	}
	return pool.PlanWithClones(s.ctx, r, clones)
}

// sendTo writes the stream to stdout, or to the new file path.
func (s *session) sendTo(path string, r btrfs.SendRequest) (sendstream.Stats, error) {
	pool, err := poolAt(s.arg(0))
	if err != nil {
		return sendstream.Stats{}, err
	}
	defer pool.Close() //nolint:errcheck // opened for reading
	plan, err := s.planSend(pool, r)
	if err != nil {
		return sendstream.Stats{}, err
	}
	defer plan.Close() //nolint:errcheck // opened for reading
	if path == "" {
		return plan.WriteTo(s.ctx, s.out.w)
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, os.ErrExist) {
		return sendstream.Stats{}, codePathExists.errorf("%s exists already.", path)
	}
	if err != nil {
		return sendstream.Stats{}, err
	}
	stats, err := plan.WriteTo(s.ctx, file)
	if err == nil {
		err = file.Sync()
	}
	if err = errors.Join(err, file.Close()); err != nil {
		err = errors.Join(err, os.Remove(path))
	}
	return stats, err
}

// sendError gives an error of debug send its code and exit status.
func sendError(ctx context.Context, err error) error {
	switch {
	case ctx.Err() != nil:
		return problem.Errorf(problem.CodeInterrupted, "interrupted; the stream is incomplete.")
	case errors.Is(err, btrfs.ErrNoParent), errors.Is(err, btrfs.ErrNotSubvolume):
		return codeNoParent.errorf("PARENT and CLONE must be on the file system of SNAPSHOT: %v.", err)
	case errors.Is(err, sendstream.ErrInvalid):
		return codeBadStream.errorf("the kernel produced an invalid stream: %v.", err).
			Fact("this happens when the process is suspended; send it again")
	}
	return err
}

// printSent prints the result. It uses stderr if the stream went to stdout.
func (s *session) printSent(a sendResult) error {
	if s.text(flagFile) == "" {
		if s.has(flagQuiet) {
			return nil
		}
		s.out = s.err
	}
	return s.printResult("debug.send", a, "✓ "+a.Snapshot+" sent: "+s.streamSummary(a.Kind, a.Bytes, a.TookMS))
}
