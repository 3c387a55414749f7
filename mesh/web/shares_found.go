package web

import (
	"cmp"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	"btrmesh/files/fileapi"
	"btrmesh/internal/phrase"
	"btrmesh/internal/seq"
	"btrmesh/internal/shell"
)

const (
	foundPath      = "/restore"
	filesPerFolder = 12 // until the user asks for all
)

// foundPage shows the files of all shares that match some words or, without any, were deleted recently.
type foundPage struct {
	searchState
	paged[foundFolder]
	Words string

	Moved      int64 // of the recent deletions, those that have only moved
	ShowsMoved bool
	CutShort   []string      // shares that have more entries
	Problems   []phrase.Text // sentences about shares that were not searched
}

// foundFolder is a folder with its entries in the result.
type foundFolder struct {
	location
	Label   string    // with its share
	GoneAt  time.Time // of its newest missing entry; zero if it has none
	Files   []foundFile
	showAll bool
}

// foundFile is a path in the newest restore point that has it.
type foundFile struct {
	location
	Entry  fileapi.FileEntry
	isLive bool // its share is writable here
}

func (s *Server) found(r *http.Request) (any, error) {
	p := foundPage{Words: strings.TrimSpace(r.FormValue("find")), ShowsMoved: r.FormValue("show") == "moved"}
	var err error
	if p.searchState, err = s.searchFiles(r, p.Words); err != nil {
		return nil, err
	}
	var folders []foundFolder
	for _, answer := range p.answers {
		if answer.More {
			p.CutShort = append(p.CutShort, answer.Share)
		}
		if answer.Problem != "" {
			p.Problems = append(p.Problems, phrase.Sprintf("%s was not fully searched: %s", answer.Share, answer.Problem))
		}
		if p.Words == "" { // a search says where each match is now
			stayed := seq.Filter(answer.Entries, func(e fileapi.FileEntry) bool { return e.MovedTo == "" })
			p.Moved += int64(len(answer.Entries) - len(stayed))
			if !p.ShowsMoved {
				answer.Entries = stayed
			}
		}
		folders = append(folders, foldersOf(answer)...)
	}
	slices.SortFunc(folders, func(a, b foundFolder) int {
		return cmp.Or(b.GoneAt.Compare(a.GoneAt), strings.Compare(a.Label, b.Label))
	})
	p.paged = paginate(r, folders, func(f foundFolder) string { return f.Label })
	for i := range p.Rows {
		p.Rows[i].showAll = p.Rows[i].Label == p.Filter
	}
	return p, nil
}

// foldersOf groups the entries of an answer, and puts the last deleted first.
func foldersOf(answer fileapi.FoundFiles) (folders []foundFolder) {
	share := location{Share: shell.UnescapePath(answer.Address)}
	index := map[string]int{}
	lastGoneFirst := func(a, b fileapi.FileEntry) int { return b.GoneAt.Compare(a.GoneAt) }
	for _, e := range slices.SortedStableFunc(slices.Values(answer.Entries), lastGoneFirst) {
		dir := path.Dir(e.Path)
		if _, isKnown := index[dir]; !isKnown {
			index[dir] = len(folders)
			folders = append(folders, foundFolder{location: share.In(dir, ""), Label: path.Join(answer.Share, dir), GoneAt: e.GoneAt})
		}
		folder := &folders[index[dir]]
		folder.Files = append(folder.Files, foundFile{location: share.In(e.Path, e.Snapshot), Entry: e, isLive: answer.LiveDir != ""})
	}
	return folders
}

// Days is the period of the recent deletions.
func (foundPage) Days() int { return fileapi.RecentDays }

// URL returns the address of the same result with further parameters.
func (p foundPage) URL(query ...string) string {
	show := map[bool]string{true: "moved"}[p.ShowsMoved]
	return link(foundPath, append([]string{"find", p.Words, "show", show, "page", "1"}, query...)...)
}

// ToggleURL returns the address of the same result, with the moved entries if they are hidden, and else without them.
func (p foundPage) ToggleURL() string {
	p.ShowsMoved = !p.ShowsMoved
	return p.URL()
}

// Key identifies the folder, so that a live update cannot turn a button into that of another.
func (f foundFolder) Key() string { return elementKey(f.address()) }

func (f foundFolder) shown() []foundFile {
	if f.showAll {
		return f.Files
	}
	return f.Files[:min(len(f.Files), filesPerFolder)]
}

// Pictures returns the shown entries that have a thumbnail.
func (f foundFolder) Pictures() []foundFile { return seq.Filter(f.shown(), foundFile.hasThumbnail) }

// Others returns the remaining shown entries.
func (f foundFolder) Others() []foundFile {
	return slices.DeleteFunc(slices.Clone(f.shown()), foundFile.hasThumbnail)
}

// Hidden counts the entries that are not shown.
func (f foundFolder) Hidden() int64 { return int64(len(f.Files) - len(f.shown())) }

// Restorable returns the entries that one button restores.
func (f foundFolder) Restorable() []foundFile { return seq.Filter(f.Files, foundFile.CanRestore) }

// Key is like that of a folder.
func (f foundFile) Key() string { return elementKey(f.At + "/" + f.address()) }

func (f foundFile) hasThumbnail() bool { return f.Entry.Type == fileapi.FileRegular && f.IsPicture() }

// IsFolder reports whether the entry is a directory.
func (f foundFile) IsFolder() bool { return f.Entry.Type == fileapi.FileDirectory }

// IsDeleted reports whether the entry is missing, and has not moved.
func (f foundFile) IsDeleted() bool {
	return f.Entry.Since == fileapi.FileDeleted && f.Entry.MovedTo == ""
}

// CanRestore reports whether the entry can return to its place without a form.
func (f foundFile) CanRestore() bool { return f.isLive && f.IsDeleted() }

// RestoreAt returns the restore point to restore from. A folder has none, because its last one may lack some of its files.
func (f foundFile) RestoreAt() string {
	if f.IsFolder() {
		return ""
	}
	return f.At
}

// FolderURL returns the page of a folder. That of a deleted one lists its files from all restore points.
func (f foundFile) FolderURL() string {
	if f.IsDeleted() {
		return link(shareURL(f.Share), "path", f.Path, "deleted", "yes")
	}
	return f.In(f.Path, "").BrowseURL()
}

// FormURL leads to the form that restores the entry of a share that is not writable here. It is empty for other shares.
func (f foundFile) FormURL() string {
	if f.isLive {
		return ""
	}
	return link(shareURL(f.Share), "do", "restore-file", "file", f.Path, "snapshot", f.RestoreAt())
}
