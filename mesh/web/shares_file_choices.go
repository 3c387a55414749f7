package web

import (
	"context"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"btrmesh/files/fileapi"
	"btrmesh/internal/shell"
)

// maxNameBytes is the length of the longest file name.
const maxNameBytes = 255

// liveFile is the original place of a file. The zero value stands for a folder, or a share that is not writable here.
type liveFile struct {
	path  string                 // absolute, in the form of shell.EscapePath
	since fileapi.FileChangeKind // compares it with the version in the listing; empty if unknown
}

// liveFileAt looks for the file of a listing in the live share.
func (s *Server) liveFileAt(ctx context.Context, file location, list fileapi.FileList) (liveFile, error) {
	if list.LiveDir == "" || listsFolder(list) {
		return liveFile{}, nil
	}
	// Only the entries of a folder are compared, so list those from just before the file.
	req := fileapi.ListFiles{Path: file.In(path.Dir(file.Path), "").address(), At: list.At.Snapshot, Compare: true, Limit: filesPerPage}
	if name := shell.UnescapePath(list.Path); len(path.Base(name)) > 1 {
		req.After = shell.EscapePath(name[:len(name)-1])
	}
	folder, err := s.API.ListFiles(ctx, req)
	if err != nil {
		return liveFile{}, err
	}
	live := liveFile{path: path.Join(list.LiveDir, list.Path)}
	if i := slices.IndexFunc(folder.Entries, func(e fileapi.FileEntry) bool { return e.Path == list.Path }); i >= 0 {
		live.since = folder.Entries[i].Since
	}
	return live, nil
}

// listsFolder reports whether a listing has the entries of a folder, rather than the requested file itself.
func listsFolder(list fileapi.FileList) bool {
	return len(list.Entries) == 0 || list.Entries[0].Path != list.Path
}

// restoreChoices holds the URLs of the ways to get one version of a file back. Those that do not apply are empty.
type restoreChoices struct {
	Name string

	// These replace nothing, so they need no form.
	Restore  string
	KeepBoth string

	// These lead to a form.
	Replace   string
	Elsewhere string
}

// restoreChoices returns the choices on a page whose URL has the share and path of file.
func (l locale) restoreChoices(page string, file fileapi.File, snapshot fileapi.FileSnapshot, live liveFile) restoreChoices {
	action := func(query ...string) string {
		return page + "&" + link("", append(query, "do", "restore-file", "snapshot", snapshot.Snapshot)...)[1:]
	}
	choices := restoreChoices{Name: file.Name}
	switch {
	case live.path == "" || file.Type == fileapi.FileDirectory:
		choices.Elsewhere = action()
	case live.since == fileapi.FileDeleted:
		choices.Restore = action()
	default:
		label := l.Local(file.ModifiedAt).Format(" (2006-01-02 15.04.05)") // Windows allows no colon
		choices.KeepBoth = action("destination", labelledPath(live.path, label))
		choices.Replace = action("overwrite", "yes")
	}
	return choices
}

// labelledPath inserts label before the extension of an escaped path, and shortens a name that would be too long.
func labelledPath(escaped, label string) string {
	dir, name := path.Split(shell.UnescapePath(escaped))
	extension := path.Ext(strings.TrimPrefix(name, "."))
	if len(label)+len(extension) >= maxNameBytes {
		extension = ""
	}
	stem := strings.TrimSuffix(name, extension)
	for len(stem)+len(label)+len(extension) > maxNameBytes {
		_, size := utf8.DecodeLastRuneInString(stem)
		stem = stem[:len(stem)-size]
	}
	return shell.EscapePath(dir + stem + label + extension)
}
