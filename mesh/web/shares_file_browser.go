package web

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	"btrmesh/files/fileapi"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
)

const filesPerPage = 100

// showMoved is the value of the parameter "show" that lists moved files among the deleted ones.
const showMoved = "moved"

// browseRequest selects the content of the file browser.
type browseRequest struct {
	Path    string // as in location
	At      string
	Deleted bool
	Changed bool
	Find    string
	after   string

	ShowsMoved bool // among the deleted files
}

func browseRequestOf(r *http.Request) browseRequest {
	req := browseRequest{Path: cleanPath(r.FormValue("path")), At: r.FormValue("at"), after: r.FormValue("after")}
	switch find := strings.TrimSpace(r.FormValue("find")); {
	case find != "":
		req.Find = find
	case r.FormValue("deleted") != "":
		req.Deleted = true
		req.ShowsMoved = r.FormValue("show") == showMoved
	default:
		req.Changed = r.FormValue("changed") != ""
	}
	return req
}

// fileBrowser is a folder at one time, its deleted or changed files, or the result of a search.
type fileBrowser struct {
	browseRequest
	of       subject
	Snapshot *fileapi.FileSnapshot // nil if all were searched
	Rows     []fileRow
	Moved    int64  // the entries of this page that have only moved, whether or not they are among Rows
	Next     string // URL of the following rows
	Error    *problem.Error
}

// fileRow is a path in the snapshot from which it can be restored.
type fileRow struct {
	location
	Label     string
	File      fileapi.File
	Since     fileapi.FileChangeKind
	LastSeen  time.Time // zero unless all snapshots were searched
	FolderURL string    // empty unless it is a folder
	MovedTo   string    // relative to the share; empty unless it has only moved

	PartlyMoved bool // see fileapi.FileEntry

	RestoreURL string // empty if it did not exist then, or has only moved
	IsDirect   bool   // it replaces nothing, so the restore needs no form
	SelectAt   string // the restore point for a selection; empty for the last version of a deleted file
}

// Key identifies the row, so that a live update cannot move a tick to another file or restore point.
func (r fileRow) Key() string { return elementKey(r.At + "/" + r.Path) }

// Dir returns the folder of the row below the listed one, or "" if it is that one.
func (r fileRow) Dir() string {
	dir, _ := path.Split(r.Label)
	return strings.TrimSuffix(dir, "/")
}

// CanView reports whether the row is a file that its snapshot has.
func (r fileRow) CanView() bool {
	return r.File.Type == fileapi.FileRegular && r.Since != fileapi.FileAdded
}

// CanDownload reports whether the snapshot of the row has it.
func (r fileRow) CanDownload() bool { return r.Since != fileapi.FileAdded }

// elementKey returns a short form of text that is valid in the ID of an element.
func elementKey(text string) string { return fmt.Sprintf("%.8x", sha256.Sum256([]byte(text))) }

func (s *Server) browse(ctx context.Context, of subject, req browseRequest) fileBrowser {
	b := fileBrowser{browseRequest: req, of: of}
	load := s.listFiles
	switch {
	case req.Changed:
		load = s.listChanges
	case req.Deleted:
		load = s.listDeleted
	}
	after, err := load(ctx, &b)
	if err != nil {
		b.Error = problem.AsError(err)
	}
	if after != "" {
		b.Next = b.url("after", after)
	}
	return b
}

func (s *Server) listFiles(ctx context.Context, b *fileBrowser) (after string, err error) {
	var list fileapi.FileList
	address := b.Folder().address()
	if b.Find != "" {
		list, err = s.API.FindFiles(ctx, fileapi.FindFiles{Path: address, Pattern: b.Find, Words: true, After: b.after, Limit: filesPerPage})
	} else {
		list, err = s.API.ListFiles(ctx, fileapi.ListFiles{Path: address, At: b.At, Compare: true, After: b.after, Limit: filesPerPage})
	}
	if err != nil {
		return "", err
	}
	b.Snapshot = list.At
	for _, entry := range list.Entries {
		b.Rows = append(b.Rows, b.entryRow(list, entry))
	}
	return list.Next, nil
}

// listDeleted reads on while hidden entries leave the page short, up to a limit.
func (s *Server) listDeleted(ctx context.Context, b *fileBrowser) (after string, _ error) {
	req := fileapi.ListFiles{Path: b.Folder().address(), At: b.At, Deleted: true, Recursive: true, Moves: true, After: b.after}
	for _, req.Limit = range []int{filesPerPage, fileapi.DefaultFilePage, fileapi.MaxFilePage} {
		list, err := s.API.ListFiles(ctx, req)
		if err != nil {
			return "", err
		}
		if list.Next != "" && req.Limit < fileapi.MaxFilePage && slices.ContainsFunc(list.Entries, fileapi.FileEntry.MayBeCompanion) {
			continue // their files may follow on a longer page
		}
		b.Snapshot = list.At
		for _, entry := range fileapi.WithoutCompanions(list.Entries) {
			if len(b.Rows) == filesPerPage {
				return after, nil
			}
			b.addDeleted(list, entry)
			after = entry.Path
		}
		if list.Next == "" || len(b.Rows) == filesPerPage {
			return list.Next, nil
		}
		req.After = list.Next
	}
	return req.After, nil
}

func (b *fileBrowser) addDeleted(list fileapi.FileList, entry fileapi.FileEntry) {
	entry.Since = fileapi.FileDeleted
	if entry.MovedTo != "" {
		b.Moved++
	}
	if entry.MovedTo == "" || b.ShowsMoved {
		b.Rows = append(b.Rows, b.entryRow(list, entry))
	}
}

func (b fileBrowser) entryRow(list fileapi.FileList, entry fileapi.FileEntry) fileRow {
	row := b.rowOf(list.Path, entry.File, entry.Snapshot, entry.Since)
	if list.At == nil {
		row.LastSeen = entry.TakenAt
	}
	row.PartlyMoved = entry.PartlyMoved
	if entry.MovedTo != "" {
		subvolume := strings.TrimSuffix(b.Path, cleanPath(list.Path))
		row.MovedTo = path.Join(subvolume, entry.MovedTo)
		row.RestoreURL = ""
	}
	return row
}

func (s *Server) listChanges(ctx context.Context, b *fileBrowser) (after string, err error) {
	diff, err := s.API.DiffSnapshots(ctx, fileapi.DiffSnapshots{
		Path: b.Folder().address(), From: cmp.Or(b.At, "latest"), After: b.after, Limit: filesPerPage,
	})
	if err != nil {
		return "", err
	}
	b.Snapshot = &diff.From
	b.Rows = b.changeRows(diff)
	return diff.Next, nil
}

func (b fileBrowser) changeRows(diff fileapi.SnapshotDiff) (rows []fileRow) {
	for _, change := range diff.Changes {
		rows = append(rows, b.rowOf(diff.Path, change.File, diff.From.Snapshot, change.Change))
	}
	return rows
}

// rowOf describes a file of a listing. The API gives paths relative to the innermost subvolume, in which the
// listed folder is dir.
func (b fileBrowser) rowOf(dir string, file fileapi.File, snapshot string, since fileapi.FileChangeKind) fileRow {
	row := fileRow{Label: strings.TrimPrefix(file.Path, dir+"/"), File: file, Since: since}
	row.location = b.Folder().In(path.Join(b.Path, row.Label), snapshot)
	if file.Path == dir {
		row.Label = file.Name
		row.Path = b.Path
	}
	if since == fileapi.FileAdded {
		return row
	}
	isFolder := file.Type == fileapi.FileDirectory
	if isFolder {
		row.FolderURL = b.of.URL("path", row.Path, "at", b.At)
	}
	query := []string{"do", "restore-file", "file", row.Path, "snapshot", snapshot}
	if isFolder && b.Snapshot == nil {
		row.At = ""
		if since == fileapi.FileDeleted {
			row.FolderURL = b.of.URL("path", row.Path, "deleted", "yes")
		}
		query = query[:4] // each missing file then comes from the newest snapshot that has it
	}
	if b.IsLive() && since == fileapi.FileModified && !isFolder {
		query = append(query, "overwrite", "yes")
	}
	row.RestoreURL = b.url(query...)
	row.IsDirect = b.IsLive() && since == fileapi.FileDeleted
	if b.Snapshot != nil || b.Changed || since != fileapi.FileDeleted {
		row.SelectAt = row.At
	}
	return row
}

// isInGrid reports whether a row is shown as a thumbnail. Changes stay in one table, in the order of their paths.
func (b fileBrowser) isInGrid(row fileRow) bool {
	return !b.Changed && row.CanView() && row.IsPicture()
}

// Pictures returns the rows that are shown as thumbnails.
func (b fileBrowser) Pictures() []fileRow { return seq.Filter(b.Rows, b.isInGrid) }

// TableRows returns the other rows.
func (b fileBrowser) TableRows() []fileRow {
	return slices.DeleteFunc(slices.Clone(b.Rows), b.isInGrid)
}

// IsLive reports whether files can be restored to their original places.
func (b fileBrowser) IsLive() bool { return b.of.Path != "" }

// Folder returns the requested location.
func (b fileBrowser) Folder() location { return location{Share: b.of.Address, Path: b.Path, At: b.At} }

// query returns the parameters of the browser as alternating names and values.
func (b fileBrowser) query() []string {
	yes := map[bool]string{true: "yes"}
	show := map[bool]string{true: showMoved}
	return []string{"path", b.Path, "at", b.At, "deleted", yes[b.Deleted], "changed", yes[b.Changed], "find", b.Find, "show", show[b.ShowsMoved]}
}

// url returns the address of the browser with further parameters.
func (b fileBrowser) url(query ...string) string { return b.of.URL(append(b.query(), query...)...) }

// timeURL returns the address of the same folder in another snapshot, or "" if there is none.
func (b fileBrowser) timeURL(snapshot string) string {
	if snapshot == "" {
		return ""
	}
	b.Find = ""
	return b.url("at", snapshot)
}

// InFolder returns the address of the same view of another folder.
func (b fileBrowser) InFolder(dir string) string {
	b.Path = dir
	b.Find = ""
	return b.url()
}

// ToggleMovedURL returns the address of the same view, with the moved files if they are hidden, and else without them.
func (b fileBrowser) ToggleMovedURL() string {
	b.ShowsMoved = !b.ShowsMoved
	return b.url("after", b.after)
}

// SelectionURL returns the address that a selection is posted to. It leads back to the same view.
func (b fileBrowser) SelectionURL() string { return b.url() }

// RestoreFolderURL leads to the form that restores the folder itself.
func (b fileBrowser) RestoreFolderURL() string {
	return b.url("do", "restore-file", "file", cmp.Or(b.Path, "."))
}

// RestoreRecentURL leads to the same form, for the recent deletions in the folder and below it.
func (b fileBrowser) RestoreRecentURL() string {
	b.At = ""
	return b.url("do", "restore-file", "file", cmp.Or(b.Path, "."), "since", "yesterday")
}

// RollBackURL leads to the form that returns the folder to the shown time. It is empty if that is impossible.
func (b fileBrowser) RollBackURL() string {
	if b.Path == "" || b.Snapshot == nil || !b.IsLive() || !b.of.CanRollBack() {
		return ""
	}
	folder := path.Join(b.of.Address, shell.UnescapePath(b.Path))
	return b.url("do", "rollback", "shares", folder, "state", stateAtTime, "to", b.Snapshot.Snapshot)
}

// selectedIn returns the index of the requested time in a history, or -1 if it has none of that name.
func (b fileBrowser) selectedIn(history []control.Snapshot) int {
	if i := slices.IndexFunc(history, func(s control.Snapshot) bool { return s.Name == b.At }); i >= 0 {
		return i
	}
	if b.Snapshot != nil && (b.At != "" || b.Path != "") {
		return slices.IndexFunc(history, func(s control.Snapshot) bool { return !s.TakenAt.After(b.Snapshot.TakenAt) })
	}
	if b.At == "" {
		return 0
	}
	return -1
}
