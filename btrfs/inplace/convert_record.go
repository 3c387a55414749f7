package inplace

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
	"btrmesh/internal/machine/rockstor"
)

// A conversion keeps these entries below .btrmesh:
//
//	converting/ID/record       while it is unfinished; beside it are its snapshots
//	converted/OUTER_ID/ID      a copy of the record, which stays
const (
	convertingName       = "converting"
	convertedName        = "converted"
	conversionRecordName = "record"
	conversionVersion    = 1
)

// The labels of a conversion's subvolumes.
const (
	labelSeed   = "seed"
	labelHolder = "holder" // hides the new subvolume from Rockstor
	labelShare  = "share"  // the new subvolume; after the swap, the old folder
	labelCopied = "copied" // the snapshot that the new subvolume was filled from
	labelNext   = "next"   // the snapshot that is being merged
	labelMerged = "merged" // the last snapshot that was merged
)

// conversionID is random, and has only letters and digits.
type conversionID string

func newConversionID() conversionID { return conversionID(rand.Text()) }

func (id conversionID) aside() string { return btrfs.ConversionPrefix + string(id) }

func (id conversionID) subvolume(label string) string {
	return rockstor.PrivateName(label + "-" + string(id))
}

// conversionRecord is stored as JSON, so its fields may only be added to.
type conversionRecord struct {
	Version int    `json:"version"`
	Name    string `json:"name"`     // of the new share
	OuterID uint64 `json:"outer_id"` // of the subvolume that had the folder
	Folder  []byte `json:"folder"`   // the path in that subvolume, which need not be UTF-8
	ShareID uint64 `json:"share_id"` // of the new subvolume

	ShareUUID btrfs.UUID `json:"share_uuid"`
	Swapped   bool       `json:"swapped,omitempty"` // the conversion can no longer be undone
}

func (r conversionRecord) write(dir *os.File, name string) error {
	content, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return btrfs.ReplaceFile(dir, name, content)
}

func (p *Pool) readConversionRecord(dir []string, name string) (r conversionRecord, _ error) {
	file, err := p.OpenPrivateFile(dir, name)
	if err != nil {
		return r, err
	}
	defer file.Close() //nolint:errcheck // opened for reading
	if err := json.NewDecoder(io.LimitReader(file, btrfs.MaxMetaFileSize)).Decode(&r); err != nil {
		return r, fmt.Errorf("read %s: %w", file.Name(), err)
	}
	if r.Version != conversionVersion {
		return r, fmt.Errorf("read %s: its version is %d, want %d", file.Name(), r.Version, conversionVersion)
	}
	return r, nil
}

// conversionsIn lists a directory below .btrmesh, which may be missing.
func (p *Pool) conversionsIn(parts ...string) (ids []conversionID, _ error) {
	dir, err := p.FindDir(parts...)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	names, err := dir.Readdirnames(0)
	slices.Sort(names)
	for _, name := range names {
		if !strings.Contains(name, ".") { // ReplaceFile was interrupted
			ids = append(ids, conversionID(name))
		}
	}
	return ids, err
}

// PendingConversion is a conversion that is running or was interrupted.
type PendingConversion struct {
	Name string // of the new share; empty if nothing was copied

	id     conversionID
	record conversionRecord
}

// IsOf reports whether c converts a folder, or has made the share.
func (c PendingConversion) IsOf(f Folder) bool {
	return f.at == fstree.Location{Tree: c.record.ShareID} || f.at == fstree.Location{Tree: c.record.OuterID, Path: string(c.record.Folder)}
}

// PendingConversions lists the conversions that [Pool.SettleConversion] has yet to settle.
func (p *Pool) PendingConversions() (list []PendingConversion, err error) {
	defer sys.WrapError("list conversions in", p.Path(), &err)
	ids, err := p.conversionsIn(convertingName)
	if err != nil {
		return nil, err
	}
	for _, id := range ids {
		record, err := p.readConversionRecord([]string{convertingName, string(id)}, conversionRecordName)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		list = append(list, PendingConversion{Name: record.Name, id: id, record: record})
	}
	return list, nil
}

// declare stores the record for [Pool.ConvertedFolders].
func (c *converter) declare() error {
	dir, err := c.pool.Dir(convertedName, strconv.FormatUint(c.OuterID, 10))
	if err != nil {
		return err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	return c.write(dir, string(c.id))
}

// ConvertedFolder is a directory whose files [Pool.Convert] has moved into a new subvolume.
type ConvertedFolder struct {
	Path    string     // relative to the share, at that time
	Aside   string     // the hidden directory through which the files left
	Share   btrfs.UUID // the new subvolume
	InPlace bool       // the subvolume is still at Path
}

// ConvertedFolders returns all folders of a share that were converted, even if their subvolumes have been moved or deleted.
func (p *Pool) ConvertedFolders(share btrfs.Share) (folders []ConvertedFolder, err error) {
	defer sys.WrapError("list converted folders of", share.Name, &err)
	dir := []string{convertedName, strconv.FormatUint(share.ID, 10)}
	ids, err := p.conversionsIn(dir...)
	if err != nil || len(ids) == 0 {
		return nil, err
	}
	root, err := p.OpenKnown(share.ID, share.UUID)
	if err != nil {
		return nil, err
	}
	defer root.Close() //nolint:errcheck // opened for reading
	for _, id := range ids {
		record, err := p.readConversionRecord(dir, string(id))
		if err != nil {
			return nil, err
		}
		there, err := btrfs.InfoBeneath(root, string(record.Folder))
		inPlace := err == nil && there.ID == record.ShareID
		if inPlace || record.Swapped {
			folders = append(folders, ConvertedFolder{Path: string(record.Folder), Aside: id.aside(), Share: record.ShareUUID, InPlace: inPlace})
		}
	}
	return folders, nil
}

// deleteSubvolume deletes a subvolume of the work directory, if it exists.
func (c *converter) deleteSubvolume(at string) error {
	info, err := btrfs.InfoBeneath(c.work, at)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return c.pool.DeleteByID(info.ID)
}

// deleteWork durably deletes the work directory, with the new subvolume if that is still there.
func (c *converter) deleteWork() error {
	if err := c.deleteSubvolume(c.id.subvolume(labelHolder) + "/" + c.id.subvolume(labelShare)); err != nil {
		return err
	}
	for _, label := range []string{labelSeed, labelHolder, labelCopied, labelNext, labelMerged} {
		if err := c.deleteSubvolume(c.id.subvolume(label)); err != nil {
			return err
		}
	}
	files, err := listDir(c.work)
	if err != nil {
		return err
	}
	for _, name := range files {
		if err := sys.UnlinkIfPresent(c.work, name); err != nil {
			return err
		}
	}
	all, err := c.pool.FindDir(convertingName)
	if err != nil {
		return err
	}
	defer all.Close() //nolint:errcheck // opened for reading
	if err := removePlainDir(all, string(c.id)); err != nil {
		return err
	}
	return c.pool.Sync()
}

// listDir returns the present names in a directory.
func listDir(dir *os.File) ([]string, error) {
	if _, err := dir.Seek(0, io.SeekStart); err != nil {
		return nil, err
	}
	return dir.Readdirnames(0)
}
