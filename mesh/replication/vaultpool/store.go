package vaultpool

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"golang.org/x/time/rate"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/ignore"
	"btrmesh/internal/throttle"
	"btrmesh/mesh/core/pools"
	"btrmesh/vault/backup"
	"btrmesh/vault/format"
	"btrmesh/vault/repo"
)

// sidecarSchema is the schema of receive.Sidecar.
const sidecarSchema = 1

// Upload describes a snapshot to store.
type Upload struct {
	Subject  receive.Subject // Parent is the origin of the snapshot to build on, or zero
	Pool     *pools.Pool
	Snapshot btrfs.UUID    // in Pool
	Parent   btrfs.UUID    // the copy in Pool of Subject.Parent
	Distrust bool          // the parent may have lost data
	Reread   bool          // every file must be read
	Setup    Setup         // for the manifest
	Ignore   ignore.Filter // as in the provenance of Subject
	Parts    []string      // see backup.Request

	Limit   *rate.Limiter // of the task; may be nil
	Meter   *Meter
	Waiting func() // see repo.Writer.OnShare
}

// Store writes a snapshot into the vault and reads part of it back. If it is interrupted, the next call reuses
// the data that has arrived.
func (v *Vault) Store(ctx context.Context, u Upload) (stored receive.Received, err error) {
	err = v.write(throttle.With(ctx, u.Limit), func(ctx context.Context, w *repo.Writer) error {
		// A snapshot must not reach the vault before the settings that a recovery needs for it.
		if err := errors.Join(v.noteWritten(), v.saveManifest(ctx, w, u.Setup)); err != nil {
			return err
		}
		w.OnShare(u.Waiting)
		s, err := v.store(ctx, w, u)
		stored = s.received()
		return err
	})
	if err == nil && v.State().Location.IsDirectory() { // asking a server would delay every run
		if err := v.measureSpace(ctx); err != nil {
			v.set.Log.Debug("space not measured", "vault", v.name, "err", err)
		}
	}
	return stored, err
}

func (v *Vault) store(ctx context.Context, w *repo.Writer, u Upload) (_ snapshot, err error) {
	history := v.history(u.Subject.Share)
	if n := len(history); n > 0 && history[n-1].Facts.Snapshot == u.Subject.Snapshot { // an interrupted run has committed it
		return history[n-1], nil
	}
	req, parent := requestFor(u, history)
	req.Distrust = req.Distrust || w.NeedsCheck() || v.State().NeedsCheck
	end := u.Meter.follow(w, &req)
	defer func() { end(err == nil) }()
	if parent == nil {
		u.Subject.Parent = btrfs.UUID{}
		u.Parent = btrfs.UUID{}
	}
	source, err := u.Pool.OpenSource(ctx, u.Snapshot, u.Parent)
	if err != nil {
		return snapshot{}, err
	}
	req.Source = source
	result, err := backup.Write(ctx, w, req)
	if err := errors.Join(err, source.Close()); err != nil {
		return snapshot{}, err
	}
	s := snapshot{Tree: result.Root, Facts: facts{Local: newUUID(), Subvolume: u.Snapshot, Path: req.Path, Tree: result.Root, Ignored: u.Ignore}}
	s.Facts.Sidecar = v.sidecarOf(u.Subject, history, result, w.Stats().RawBytes)
	if s.File, err = v.commit(ctx, w, s, parent); err != nil {
		return snapshot{}, err
	}
	return s, v.addSnapshot(s)
}

// history returns the snapshots of a replica, oldest first.
func (v *Vault) history(key string) []snapshot {
	replica, _ := v.Replica(key)
	var history []snapshot
	for _, got := range replica.Snapshots {
		if s, found := v.snapshot(got.UUID); found {
			history = append(history, s)
		}
	}
	return history
}

// requestFor returns the request for an upload, without its source, and the snapshot that it builds on, if any.
func requestFor(u Upload, history []snapshot) (backup.Request, *snapshot) {
	req := backup.Request{Path: "/" + u.Subject.Share, Distrust: u.Distrust, Reread: u.Reread, Ignore: u.Ignore, Parts: u.Parts}
	differs := inheritDifferences(history)
	var parent *snapshot
	for i, s := range history {
		if s.Facts.Snapshot == u.Subject.Parent && !differs[i] && !u.Reread {
			parent = &history[i]
		}
	}
	switch {
	case parent != nil:
		req.Parent = parent.trees()
		req.Distrust = req.Distrust || !parent.Facts.hasReusableTrees()
	case len(history) > 0:
		req.Hint = history[len(history)-1].trees()
	}
	return req, parent
}

// sidecarOf describes a new snapshot that follows history.
func (v *Vault) sidecarOf(subject receive.Subject, history []snapshot, result backup.Result, addedBytes int64) receive.Sidecar {
	sidecar := receive.Sidecar{
		Schema: sidecarSchema, Subject: subject, Received: v.set.Now(), StreamBytes: addedBytes, SizeBytes: result.Bytes, TotalBytes: addedBytes,
	}
	sidecar.Taken = sidecar.Taken.UTC()
	if result.Remainder != ignore.SomeFiles {
		sidecar.Provenance = changeProvenance(subject.Provenance, func(p *model.Provenance) { p.Remainder = result.Remainder })
	}
	if len(history) == 0 {
		return sidecar
	}
	last := history[len(history)-1].Facts
	sidecar.TotalBytes += last.TotalBytes
	if sidecar.SizeBytes == 0 {
		sidecar.SizeBytes = last.SizeBytes
	}
	if !sidecar.Received.After(last.Received) { // commit times give the order, whatever the clock says
		sidecar.Received = last.Received.Add(time.Millisecond)
	}
	return sidecar
}

// commit writes the snapshot file of s. parent may be nil.
func (v *Vault) commit(ctx context.Context, w *repo.Writer, s snapshot, parent *snapshot) (format.ID, error) {
	text, err := json.Marshal(record{Version: s.Facts.version(), Snapshot: &s.Facts})
	if err != nil {
		return format.ID{}, fmt.Errorf("encode the record: %w", err)
	}
	file := format.Snapshot{
		Time: s.Facts.Taken, Tree: s.Tree, Paths: []string{s.Facts.Path}, Hostname: s.Facts.SourceName,
		Tags: []string{"btrmesh"}, ProgramVersion: v.programVersion(), Record: text,
	}
	if parent != nil {
		file.Parent = &parent.File
	}
	return w.Commit(ctx, file)
}

func (v *Vault) programVersion() string { return programName + v.set.Build }

func newUUID() btrfs.UUID {
	var id btrfs.UUID
	_, _ = rand.Read(id[:]) // never fails
	return id
}
