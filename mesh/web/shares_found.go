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
	maxSmallFolder = 3  // the entries of a folder that gets no card of its own
)

// foundPage shows the files of all shares that match some words or, without any, were deleted recently.
type foundPage struct {
	searchState
	paged[foundFolder]
	Words string

	DeletedShares []deletedShare
	Totals        []shareTotal // of the shares whose deletions no single card restores
	Cards         []foundCard  // the folders in Rows

	Moved      int64 // of the recent deletions, those that have only moved
	ShowsMoved bool
	CutShort   []string      // shares that have more entries
	Problems   []phrase.Text // sentences about shares that were not searched
}

// deletedShare is a share that is missing as a whole.
type deletedShare struct {
	location
	Label    string
	LastSeen time.Time // its last restore point
}

// shareTotal counts the recent deletions of a live share and its parts.
type shareTotal struct {
	location
	Label string
	Count int64
}

// foundCard shows one folder, or all the small ones of a page.
type foundCard struct {
	Folder *foundFolder // nil for the small ones
	Files  []foundFile
}

// foundFolder is a folder with its entries in the result.
type foundFolder struct {
	location
	Label   string    // with its share
	GoneAt  time.Time // of its newest missing entry; zero if it has none
	Files   []foundFile
	Deleted int64 // all its recent deletions, listed or not; zero in a search
	IsLive  bool  // its share is writable here
	IsCut   bool  // its share has more entries
}

// foundFile is a path in the newest restore point that has it.
type foundFile struct {
	location
	Entry        fileapi.FileEntry
	Folder       string // the Label of its folder, if its card has several
	ShareDeleted bool
	isLive       bool // its share is writable here
}

func (s *Server) found(r *http.Request) (any, error) {
	p := foundPage{Words: strings.TrimSpace(r.FormValue("find")), ShowsMoved: r.FormValue("show") == "moved"}
	var err error
	if p.searchState, err = s.searchFiles(r, p.Words); err != nil {
		return nil, err
	}
	var folders []foundFolder
	for _, answer := range p.answers {
		folders = append(folders, p.add(answer)...)
	}
	slices.SortFunc(folders, func(a, b foundFolder) int {
		return cmp.Or(b.GoneAt.Compare(a.GoneAt), strings.Compare(a.Label, b.Label))
	})
	p.paged = paginate(r, folders, func(f foundFolder) string { return f.Label })
	p.Cards = cardsOf(p.Rows, p.Filter)
	p.Totals = seq.Filter(p.Totals, func(total shareTotal) bool {
		return slices.ContainsFunc(p.Rows, func(f foundFolder) bool { return f.Share == total.Share })
	})
	return p, nil
}

// add notes the facts about a share as a whole, and returns its folders.
func (p *foundPage) add(answer fileapi.FoundFiles) []foundFolder {
	share := location{Share: shell.UnescapePath(answer.Address)}
	if answer.More {
		p.CutShort = append(p.CutShort, answer.Share)
	}
	if answer.Problem != "" {
		p.Problems = append(p.Problems, phrase.Sprintf("%s was not fully searched: %s", answer.Share, answer.Problem))
	}
	var entries []fileapi.FileEntry
	for _, e := range fileapi.WithoutCompanions(answer.Entries) {
		isMoved := e.MovedTo != "" && p.Words == "" // a search says where each match is now
		if isMoved {
			p.Moved++
		}
		switch {
		case e.Path == ".":
			p.DeletedShares = append(p.DeletedShares, deletedShare{share, answer.Share, e.TakenAt})
		case !isMoved || p.ShowsMoved:
			entries = append(entries, e)
		}
	}
	folders := foldersOf(share, answer, entries)
	total := shareTotal{location: share, Label: answer.Share}
	for _, other := range p.answers {
		isLivePart := other.LiveDir != "" && strings.HasPrefix(other.Address, answer.Address+"/")
		if !isLivePart && other.Address != answer.Address {
			continue
		}
		for _, count := range other.DeletedIn {
			total.Count += count
		}
	}
	hasCard := slices.ContainsFunc(folders, func(f foundFolder) bool { return !f.isSmall() && f.Deleted == total.Count })
	if answer.LiveDir != "" && total.Count > 1 && !hasCard {
		p.Totals = append(p.Totals, total)
	}
	return folders
}

// foldersOf groups some entries of an answer, and puts the last deleted first.
func foldersOf(share location, answer fileapi.FoundFiles, entries []fileapi.FileEntry) (folders []foundFolder) {
	index := map[string]int{}
	isLive := answer.LiveDir != ""
	lastGoneFirst := func(a, b fileapi.FileEntry) int { return b.GoneAt.Compare(a.GoneAt) }
	for _, e := range slices.SortedStableFunc(slices.Values(entries), lastGoneFirst) {
		dir := path.Dir(e.Path)
		if _, isKnown := index[dir]; !isKnown {
			index[dir] = len(folders)
			folders = append(folders, foundFolder{
				location: share.In(dir, ""), Label: path.Join(answer.Share, dir), GoneAt: e.GoneAt, Deleted: answer.DeletedIn[dir],
				IsLive: isLive, IsCut: answer.More,
			})
		}
		folder := &folders[index[dir]]
		file := foundFile{location: share.In(e.Path, e.Snapshot), Entry: e, ShareDeleted: answer.ShareDeleted, isLive: isLive}
		folder.Files = append(folder.Files, file)
	}
	return folders
}

// cardsOf puts the small folders into one card, in the place of the first. The folder with the label whole shows all its entries.
func cardsOf(folders []foundFolder, whole string) (cards []foundCard) {
	packed := -1
	for _, f := range folders {
		switch {
		case f.Label == whole:
			cards = append(cards, foundCard{&f, f.Files})
		case !f.isSmall():
			cards = append(cards, foundCard{&f, f.Files[:min(len(f.Files), filesPerFolder)]})
		default:
			if packed < 0 {
				packed = len(cards)
				cards = append(cards, foundCard{})
			}
			for _, file := range f.Files {
				file.Folder = f.Label
				cards[packed].Files = append(cards[packed].Files, file)
			}
		}
	}
	return cards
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

// RestoreURL leads to the form that creates the share again.
func (d deletedShare) RestoreURL() string {
	_, name, _ := strings.Cut(d.Share, ":")
	return link(shareURL(d.Share), "do", "restore", "as", name)
}

// Key identifies the card, so that a live update cannot turn a button into that of another.
func (c foundCard) Key() string {
	if c.Folder == nil {
		return "small"
	}
	return elementKey(c.Folder.address())
}

// Pictures returns the entries that have a thumbnail.
func (c foundCard) Pictures() []foundFile { return seq.Filter(c.Files, foundFile.hasThumbnail) }

// Others returns the remaining entries.
func (c foundCard) Others() []foundFile {
	return slices.DeleteFunc(slices.Clone(c.Files), foundFile.hasThumbnail)
}

// Hidden counts the listed entries of the folder that the card does not show.
func (c foundCard) Hidden() int64 {
	if c.Folder == nil {
		return 0
	}
	return int64(len(c.Folder.Files) - len(c.Files))
}

func (f foundFolder) isSmall() bool {
	return len(f.Files) <= maxSmallFolder && f.Deleted <= maxSmallFolder
}

// DownloadURL returns the address of an archive with the recent deletions.
func (f foundFolder) DownloadURL() string {
	return link(downloadPath, "share", f.Share, "path", f.Path, recentParam, "/"+f.Path)
}

// Restorable returns the matches of a search that one button restores.
func (f foundFolder) Restorable() []foundFile { return seq.Filter(f.Files, foundFile.CanRestore) }

// ParentURL returns the page of the entry's folder.
func (f foundFile) ParentURL() string { return f.In(path.Dir(f.Path), "").BrowseURL() }

// Key is like that of a card.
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
