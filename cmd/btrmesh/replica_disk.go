package main

import (
	"context"
	"os"
	"path"
	"slices"
	"time"

	"btrmesh/btrfs/receive"
	"btrmesh/files/browse"
	"btrmesh/files/fileapi"
	"btrmesh/internal/fail"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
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

// namedReplica is a replica on a disk or in a vault.
type namedReplica struct {
	receive.Replica
	name      browse.ShareName
	addresses []string // that select it, preferred one first
}

func namedReplicas(backup *browse.Backup) (list []namedReplica) {
	names := browse.ShareNames(backup.Claims)
	for i, r := range backup.Replicas {
		source := r.SourceName
		usual := backup.Addresses(r, names[i], source)[0]
		for n, other := range backup.Replicas {
			isOfNamesake := other.Source != r.Source && other.SourceName == r.SourceName
			if isOfNamesake && slices.Contains(backup.Addresses(other, names[n], r.SourceName), usual) {
				source = shortID(r.Source).text
			}
		}
		list = append(list, namedReplica{Replica: r, name: names[i], addresses: backup.Addresses(r, names[i], source)})
	}
	return list
}

// findNamed resolves an address, the name of a share, or a unique prefix of an address.
func findNamed(all []namedReplica, given string) (namedReplica, error) {
	matches := seq.Filter(all, func(r namedReplica) bool { return slices.Contains(r.addresses, given) })
	if len(matches) == 0 && given != "" {
		matches = seq.Filter(all, func(r namedReplica) bool { return given == r.name.Present || given == r.name.Former })
	}
	preferred := func(r namedReplica) string { return r.addresses[0] }
	switch len(matches) {
	case 0:
		return problem.Find("replica", given, all, preferred)
	case 1:
		return matches[0], nil
	}
	return namedReplica{}, fail.AmbiguousName(given, "replica", each(matches, preferred))
}

func replicasOnDisk(backup *browse.Backup, _ control.Where) (list []control.Replica, _ error) {
	for _, r := range namedReplicas(backup) {
		newest := r.Snapshots[len(r.Snapshots)-1]
		shown := control.Replica{
			Name: backup.Addresses(r.Replica, r.name, r.SourceName)[0], Address: r.addresses[0],
			Task: newest.Task, Source: r.SourceName, Share: r.name.Present,
			Pool: backup.Location, Path: r.Path, Snapshots: new(int64(len(r.Snapshots))), LastReceivedAt: newest.Received,
			ShareUUID: newest.ShareUUID, EstimatedBytes: r.Usage(), State: control.StateOK, Reason: phrase.Of(newest.Problem),
		}
		if newest.Problem != "" {
			shown.State = control.StateFailed
		}
		list = append(list, shown)
	}
	return list, nil
}

func snapshotsOnDisk(_ context.Context, backup *browse.Backup, req control.ListSnapshots) (list []control.Snapshot, _ error) {
	r, err := findNamed(namedReplicas(backup), req.Share)
	for _, s := range slices.Backward(r.Snapshots) {
		held := control.SnapshotCopy{Pool: backup.Location, Replica: r.addresses[0], Problem: phrase.Of(s.Problem)}
		if backup.Kind == browse.OnDisk {
			held.Path = path.Clean(r.DataPath(s))
		}
		list = append(list, control.Snapshot{Name: s.Dir, UUID: s.Snapshot, TakenAt: s.Taken, Copies: []control.SnapshotCopy{held}})
	}
	return list, err
}

// restoreShareFromDisk copies a replica to the path in --as.
func (s *session) restoreShareFromDisk() error {
	if !path.IsAbs(s.text(flagAs)) || s.has(flagTest) {
		return problem.Usage("with --from or --from-disk, give the absolute path of the new share with --as, and omit --test.")
	}
	if err := checkNameOnRockstor(path.Clean(s.text(flagAs))); err != nil {
		return err
	}
	if _, err := os.Lstat(s.text(flagAs)); err == nil {
		return problem.Errorf(problem.CodeShareExists, "%s already exists. Choose another path for the new share.", s.text(flagAs))
	}
	req := fileapi.RestoreFile{
		Path: apiPath(s.arg(0)), At: s.text(flagAt), To: apiPath(path.Clean(s.text(flagAs))), Tolerance: s.tolerance(),
		DryRun: s.dry.DryRun,
	}
	return s.restoreFile(req, func(
		ctx context.Context, backup *browse.Backup, req fileapi.RestoreFile, send func(fileapi.FileRestore) error,
	) error {
		browser := backup.Browser(time.Now())
		browser.Subvolumes = true
		return browser.Restore(ctx, req, send)
	})
}
