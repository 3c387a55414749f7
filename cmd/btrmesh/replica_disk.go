package main

import (
	"context"
	"path"
	"slices"
	"time"

	"btrmesh/btrfs/receive"
	"btrmesh/internal/browse"
	"btrmesh/mesh/control"
)

// listOrRead is like list, but with --from it gets the items from read.
func listOrRead[Req, Item any](
	s *session, r control.Route[Req, []Item], read func(*browse.Backup, Req) ([]Item, error), req Req,
	none string, titles []string, row func(Item) row,
) error {
	if !s.readsBackup() {
		return list(s, r, req, none, titles, row)
	}
	handler := func(_ context.Context, backup *browse.Backup, req Req, send func([]Item) error) error {
		items, err := read(backup, req)
		if err != nil {
			return err
		}
		return send(items)
	}
	return followOrRead(s, r, handler, req, func(a control.Answer[[]Item]) error {
		s.now = a.Time
		if len(s.backup.Replicas) == 0 {
			none = "The vault has no snapshots."
		}
		return s.list(a.Head, a.Raw, newTable(titles, a.Value, row), none)
	})
}

// diskAddress returns the name that selects a replica on a disk.
func diskAddress(backup *browse.Backup, r receive.Replica) string {
	hasNamesake := slices.ContainsFunc(backup.Replicas, func(other receive.Replica) bool {
		return other.Share == r.Share && other.SourceName == r.SourceName && other.Source != r.Source
	})
	if hasNamesake {
		return r.Share + "@" + shortID(r.Source).text
	}
	return r.Share + "@" + r.SourceName
}

func replicasOnDisk(backup *browse.Backup, _ control.Where) (list []control.Replica, _ error) {
	for _, r := range backup.Replicas {
		newest := r.Snapshots[len(r.Snapshots)-1]
		shown := control.Replica{
			Name: r.Share + "@" + r.SourceName, Address: diskAddress(backup, r), Task: newest.Task, Source: r.SourceName, Share: r.Share,
			Pool: backup.Location, Path: r.Path, Snapshots: new(int64(len(r.Snapshots))), LastReceivedAt: newest.Received,
			ShareUUID: newest.ShareUUID, EstimatedBytes: r.Usage(), State: control.StateOK, Reason: newest.Problem,
		}
		if newest.Problem != "" {
			shown.State = control.StateFailed
		}
		list = append(list, shown)
	}
	return list, nil
}

func snapshotsOnDisk(backup *browse.Backup, req control.SnapshotsRequest) (list []control.ReplicaSnapshot, _ error) {
	r, err := control.Find("replica", req.Replica, backup.Replicas, func(r receive.Replica) string { return diskAddress(backup, r) })
	for _, s := range slices.Backward(r.Snapshots) {
		list = append(list, control.ReplicaSnapshot{
			Name: s.Dir, TakenAt: s.Taken, CommittedAt: s.Received, Run: s.Run, Problem: s.Problem,
		})
		if backup.Kind == browse.OnDisk {
			list[len(list)-1].Path = path.Join(r.Path, s.Dir, "data")
		}
	}
	return list, err
}

// restoreReplicaFromDisk copies a replica to the path in --as.
func (s *session) restoreReplicaFromDisk() error {
	if !path.IsAbs(s.text(flagAs)) || s.has(flagTest) {
		return control.Usage("with --from or --from-disk, give the absolute path of the new share with --as, and omit --test.")
	}
	req := control.RestoreFile{
		Path: apiPath(s.arg(0)), At: s.text(flagSnapshot), To: apiPath(path.Clean(s.text(flagAs))), Tolerance: s.tolerance(), Dry: s.dry,
	}
	return s.restoreFile(req, func(
		ctx context.Context, backup *browse.Backup, req control.RestoreFile, send func(control.FileRestore) error,
	) error {
		browser := backup.Browser(time.Now())
		browser.Subvolumes = true
		return browser.Restore(ctx, req, send)
	})
}
