package web

import (
	"cmp"
	"net/http"
	"path"
	"slices"
	"time"

	"btrmesh/files/fileapi"
	"btrmesh/internal/shell"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/web/form"
)

// location is a path in a share or replica.
type location struct {
	Share string // the address of a subject
	Path  string // relative to the share, in the form of shell.EscapePath; empty for its root
	At    string // a snapshot or time; empty for the newest snapshot that has Path
}

func locationOf(r *http.Request) location {
	return location{Share: param(r, "share"), Path: cleanPath(param(r, "path")), At: param(r, "at")}
}

// cleanPath returns the Path of a location, which cannot lead out of its share.
func cleanPath(given string) string { return path.Clean("/" + given)[1:] }

// address returns the path for the API.
func (l location) address() string { return path.Join(shell.EscapePath(l.Share), l.Path) }

// In returns the location of another path or snapshot of the share.
func (l location) In(file, at string) location {
	return location{Share: l.Share, Path: cleanPath(file), At: at}
}

// URL returns the address of a page about l.
func (l location) URL(page string) string {
	return link(page, "share", l.Share, "path", l.Path, "at", l.At)
}

// BrowseURL returns the address of l on the page of its share.
func (l location) BrowseURL() string { return link(shareURL(l.Share), "path", l.Path, "at", l.At) }

// VersionsURL returns the page that lists the versions of l.
func (l location) VersionsURL() string { return l.In(l.Path, "").URL("/files/versions") }

// Name returns the last element of the path.
func (l location) Name() string {
	if l.Path == "" {
		return l.Share
	}
	return path.Base(l.Path)
}

// Parents lists the directories above l, starting with the share.
func (l location) Parents() (parents []location) {
	for l.Path != "" {
		l = l.In(path.Dir(l.Path), l.At)
		parents = append(parents, l)
	}
	slices.Reverse(parents)
	return parents
}

// snapshotSelector returns a selector for the parameter name. empty labels the choice of no snapshot.
func (l locale) snapshotSelector(all []fileapi.FileSnapshot, name, label, value, empty string) *form.Field {
	f := &form.Field{Name: name, Label: label, Kind: form.SelectField, Value: value}
	if empty != "" {
		f.Options = []form.Option{{Value: "", Label: empty}}
	}
	for i, snap := range all {
		when := l.whenAmong(len(all), i, func(i int) time.Time { return all[i].TakenAt })
		f.Options = append(f.Options, form.Option{Value: snap.Snapshot, Label: say.Capital(when)})
	}
	return f
}

// versionsPage lists the distinct versions of a file.
type versionsPage struct {
	Share    subject
	File     location
	Versions []shownVersion
	Since    fileapi.FileChangeKind // compares the present file with the newest version; empty if unknown
}

type shownVersion struct {
	fileapi.FileVersion
	At        location
	Restores  restoreChoices
	IsPresent bool // the share has this version now
}

func (s *Server) versions(r *http.Request) (any, error) {
	ctx := r.Context()
	of, err := s.subjectNamed(ctx, param(r, "share"))
	if err != nil {
		return nil, err
	}
	file := location{Share: of.Address}.In(r.FormValue("path"), "")
	versions, err := s.API.FileVersions(ctx, fileapi.FileRequest{Path: file.address()})
	if err != nil {
		return nil, err
	}
	list, err := s.API.ListFiles(ctx, fileapi.ListFiles{Path: file.address(), Limit: 1})
	if err != nil {
		return nil, err
	}
	live, err := s.liveFileAt(ctx, file, list)
	if err != nil {
		return nil, err
	}
	shown := versionsPage{Share: of, File: file, Since: live.since}
	for i, v := range versions {
		restores := s.locale().restoreChoices(file.VersionsURL(), v.File, v.FileSnapshot, live)
		isPresent := i == 0 && live.since == fileapi.FileUnchanged
		shown.Versions = append(shown.Versions, shownVersion{v, file.In(file.Path, v.Snapshot), restores, isPresent})
	}
	return shown, nil
}

// changesPage lists the differences between two times.
type changesPage struct {
	Share     subject
	Files     fileBrowser
	Selectors []*form.Field
}

func (s *Server) changes(r *http.Request) (any, error) {
	of, err := s.subjectNamed(r.Context(), param(r, "share"))
	if err != nil {
		return nil, err
	}
	from := cmp.Or(r.FormValue("from"), r.FormValue("at"), "latest")
	files := fileBrowser{of: of, Path: cleanPath(r.FormValue("path")), At: from, Changed: true}
	address := files.Folder().address()
	snapshots, err := s.API.FileSnapshots(r.Context(), fileapi.FileRequest{Path: address})
	if err != nil {
		return nil, err
	}
	req := fileapi.DiffSnapshots{Path: address, From: from, To: r.FormValue("to"), After: r.FormValue("after"), Limit: filesPerPage}
	diff, err := s.API.DiffSnapshots(r.Context(), req)
	if err != nil {
		return nil, err
	}
	files.Snapshot = &diff.From
	files.Rows = files.changeRows(diff)
	if diff.Next != "" {
		files.Next = relink(r, "after", diff.Next)
	}
	to, now := "", "Now"
	if req.To != "" && diff.To != nil {
		to = diff.To.Snapshot
	}
	if of.Path == "" {
		now = "Newest restore point"
	}
	l := s.locale()
	return changesPage{of, files, []*form.Field{
		l.snapshotSelector(snapshots, "from", "From", diff.From.Snapshot, ""), l.snapshotSelector(snapshots, "to", "To", to, now),
	}}, nil
}

// otherWay is a button on an error page.
type otherWay struct{ Label, URL string }
