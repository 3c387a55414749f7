package web

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"net/http"
	"slices"

	"btrmesh/mesh/control"
	"btrmesh/mesh/say"
)

// subject is a share or a replica that has snapshots.
type subject struct {
	Address string           // POOL:SHARE, or the address of a replica
	Tasks   []control.Task   // that send it
	Replica *control.Replica // nil for a share
}

// subjectOf returns the address of the share that a task sends, or of the replica that it forwards.
func subjectOf(t control.Task, replicas []control.Replica) string {
	for _, r := range replicas {
		if r.Pool == t.Pool && r.Name == t.Share {
			return r.Address
		}
	}
	return t.Pool + ":" + t.Share
}

// subjects lists the replicas, and the shares that have a task, even if they were deleted.
func (s *Server) subjects(ctx context.Context) (map[string]subject, error) {
	current, err := s.API.Tasks(ctx, control.TasksRequest{})
	archived, archivedErr := s.API.Tasks(ctx, control.TasksRequest{Archived: true})
	replicas, replicasErr := s.API.Replicas(ctx, control.Where{})
	all := map[string]subject{}
	for _, r := range replicas {
		all[r.Address] = subject{Address: r.Address, Replica: &r}
	}
	for _, t := range slices.Concat(current, archived) {
		address := subjectOf(t, replicas)
		all[address] = subject{address, append(all[address].Tasks, t), all[address].Replica}
	}
	return all, errors.Join(err, archivedErr, replicasErr)
}

func (s *Server) shares(r *http.Request) (any, error) {
	all, err := s.subjects(r.Context())
	sorted := slices.SortedFunc(maps.Values(all), func(a, b subject) int { return cmp.Compare(a.Address, b.Address) })
	return paginate(r, sorted, func(one subject) string { return one.Address }), err
}

// restoreURL leads to the form that restores a snapshot, through a task whose target has it if possible.
func (of subject) restoreURL(snap control.Snapshot) string {
	if of.Replica != nil {
		return link(replicaURL(of.Address), "do", "restore", "snapshot", snap.Name)
	}
	if len(of.Tasks) == 0 {
		return ""
	}
	i := slices.IndexFunc(of.Tasks, func(t control.Task) bool {
		return slices.ContainsFunc(snap.Copies, func(c control.SnapshotCopy) bool {
			return c.Appliance == t.Target && c.Pool == t.TargetPool && c.Problem == ""
		})
	})
	return link(taskURL(of.Tasks[max(i, 0)].Name), "do", "restore-task", "snapshot", snap.Name)
}

// timeline is the history of a subject, newest first.
type timeline struct {
	subject
	paged[timelineEntry]
}

type timelineEntry struct {
	control.Snapshot
	Older      string // name of the snapshot before it
	Percent    int    // its new data, relative to the largest change
	Local      bool   // it can be pinned and deleted from this page
	Pinned     bool   // on this appliance
	Alarm      string // of the copy on this appliance
	Damaged    bool   // in any location
	RestoreURL string
}

func (s *Server) snapshots(r *http.Request) (any, error) {
	all, err := s.subjects(r.Context())
	if err != nil {
		return nil, err
	}
	of := all[param(r, "share")]
	of.Address = param(r, "share") // the API also accepts other names, and explains unknown ones
	history, err := s.timelineOf(r, of)
	return struct{ Timeline timeline }{history}, err
}

func (s *Server) timelineOf(r *http.Request, of subject) (timeline, error) {
	snapshots, err := s.API.Snapshots(r.Context(), control.ListSnapshots{Share: of.Address})
	return timeline{of, paginate(r, timelineEntries(of, snapshots), func(e timelineEntry) string { return e.Name })}, err
}

// blocksDeletion reports whether a pin binds the user as well as retention.
func blocksDeletion(p control.Pin) bool {
	return p.Kind != control.PinPath && p.Kind != control.PinBaseline
}

func timelineEntries(of subject, snapshots []control.Snapshot) (entries []timelineEntry) {
	largest := int64(1)
	for _, snap := range snapshots {
		if snap.Changes != nil {
			largest = max(largest, snap.Changes.Bytes)
		}
	}
	for i, snap := range snapshots {
		e := timelineEntry{Snapshot: snap, RestoreURL: of.restoreURL(snap)}
		if i+1 < len(snapshots) {
			e.Older = snapshots[i+1].Name
		}
		if snap.Changes != nil {
			e.Percent = int(math.Ceil(100 * float64(snap.Changes.Bytes) / float64(largest)))
		}
		for _, c := range snap.Copies {
			own := c.Self && (c.Replica != "") == (of.Replica != nil)
			e.Local = e.Local || own
			e.Pinned = e.Pinned || own && slices.ContainsFunc(c.Pins, blocksDeletion)
			if own {
				e.Alarm = c.Alarm
			}
			e.Damaged = e.Damaged || c.Problem != ""
		}
		entries = append(entries, e)
	}
	return entries
}

func (s *Server) samba(r *http.Request) (any, error) {
	setup, err := s.API.Samba(r.Context(), control.SambaRequest{Share: param(r, "share")})
	return say.SambaScript(setup), err
}
