package web

import (
	"cmp"
	"net/http"
	"path"
	"slices"
	"strings"

	"btrmesh/mesh/control"
)

const filesPerPage = 200

// location is a path in a share or replica.
type location struct {
	Share string // the address of a subject
	Path  string // relative to the share, in the form of control.EscapePath; empty for its root
	At    string // a snapshot or time; empty for the newest snapshot that has Path
}

func locationOf(r *http.Request) location {
	return location{Share: param(r, "share"), Path: param(r, "path"), At: param(r, "at")}
}

// address returns the path for the API.
func (l location) address() string { return path.Join(control.EscapePath(l.Share), l.Path) }

// In returns the location of another path or snapshot of the share.
func (l location) In(file, at string) location {
	if file == "." {
		file = ""
	}
	return location{Share: l.Share, Path: file, At: at}
}

// URL returns the address of a page about l.
func (l location) URL(page string) string {
	return link(page, "share", l.Share, "path", l.Path, "at", l.At)
}

// RestoreURL returns the address of the form that restores l.
func (l location) RestoreURL() string { return l.URL("/files/versions") + "&do=restore-file" }

// Name returns the last element of the path.
func (l location) Name() string {
	if l.Path == "" {
		return l.Share
	}
	return path.Base(l.Path)
}

// Parents lists the directories above l, starting with the share.
func (l location) Parents() (parents []location) {
	for l.Path != "" && l.Path != "/" {
		l = l.In(path.Dir(l.Path), l.At)
		parents = append(parents, l)
	}
	slices.Reverse(parents)
	return parents
}

// snapshotSelector returns a selector for the parameter name. empty labels the choice of no snapshot.
func (s *Server) snapshotSelector(all []control.FileSnapshot, name, label, value, empty string) *field {
	f := &field{Name: name, Label: label, Kind: selectField, Value: value}
	if empty != "" {
		f.Options = []option{{"", empty}}
	}
	for _, snap := range all {
		f.Options = append(f.Options, option{snap.Snapshot, s.style().Moment(snap.TakenAt)})
	}
	return f
}

// nextPage returns the URL of the entries that follow a cursor, or "" if there is none.
func nextPage(r *http.Request, after string) string {
	if after == "" {
		return ""
	}
	return relink(r, "after", after)
}

type shownDirectory struct {
	location
	List     control.FileList
	Selector *field
	Deleted  bool
	Pattern  string
	Next     string
	Error    *control.Error // shown below the selector, so that another snapshot can be chosen
}

func (s *Server) directory(r *http.Request) (any, error) {
	ctx, at, after := r.Context(), locationOf(r), r.FormValue("after")
	snapshots, err := s.API.FileSnapshots(ctx, control.FileRequest{Path: at.address()})
	if err != nil {
		return nil, err
	}
	d := shownDirectory{
		location: at, Selector: s.snapshotSelector(snapshots, "at", "Snapshot", at.At, "Newest"),
		Deleted: r.FormValue("deleted") != "", Pattern: strings.TrimSpace(r.FormValue("find")),
	}
	if d.Pattern != "" {
		d.List, err = s.API.FindFiles(ctx, control.FindFiles{
			Path: at.address(), Pattern: d.Pattern, After: after, Limit: filesPerPage,
		})
	} else {
		d.List, err = s.API.ListFiles(ctx, control.ListFiles{
			Path: at.address(), At: at.At, Deleted: d.Deleted, After: after, Limit: filesPerPage,
		})
	}
	if err != nil {
		d.Error = control.AsError(err)
	}
	d.Next = nextPage(r, d.List.Next)
	return d, nil
}

type shownVersions struct {
	location
	Versions []control.FileVersion
}

func (s *Server) versions(r *http.Request) (any, error) {
	at := locationOf(r)
	versions, err := s.API.FileVersions(r.Context(), control.FileRequest{Path: at.address()})
	return shownVersions{at, versions}, err
}

type shownChanges struct {
	location
	Diff      control.SnapshotDiff
	Selectors []*field
	Next      string
}

func (s *Server) changes(r *http.Request) (any, error) {
	at := locationOf(r)
	snapshots, err := s.API.FileSnapshots(r.Context(), control.FileRequest{Path: at.address()})
	if err != nil {
		return nil, err
	}
	req := control.DiffSnapshots{
		Path: at.address(), From: cmp.Or(r.FormValue("from"), at.At, "latest"), To: r.FormValue("to"),
		After: r.FormValue("after"), Limit: filesPerPage,
	}
	diff, err := s.API.DiffSnapshots(r.Context(), req)
	return shownChanges{location: at, Diff: diff, Next: nextPage(r, diff.Next), Selectors: []*field{
		s.snapshotSelector(snapshots, "from", "From", diff.From.Snapshot, ""),
		s.snapshotSelector(snapshots, "to", "To", req.To, "Current state"),
	}}, err
}

// otherWay is a button on an error page.
type otherWay struct{ Label, URL string }

func (s *Server) download(w http.ResponseWriter, r *http.Request) {
	at := locationOf(r)
	disableProxyBuffering(w)
	req := control.DownloadFile{Path: at.address(), At: at.At, AllowMissing: r.FormValue("allow_missing") == "true"}
	err := control.ServeDownload(r.Context(), w, req, s.API.DownloadFile)
	if err == nil {
		return
	}
	failure := page{Tab: r.URL.Path, Fault: control.AsError(err)}
	if failure.Fault.Code == control.CodePartMissing && !req.AllowMissing {
		failure.OtherWay = &otherWay{Label: "Download the rest", URL: at.URL("/files/download") + "&allow_missing=true"}
	}
	s.write(w, r, "fault", failure.Fault.Status(), failure)
}
