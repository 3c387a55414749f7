package btrfs

import (
	"errors"
	"os"
	"path"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
)

// A record is an empty file in .btrmesh/records whose content is split over extended attributes. It
// takes only metadata space, so it can be replaced when other data has filled the pool.
const (
	recordsName      = "records"
	recordAttribute  = "user.btrmesh.record."
	recordPieceBytes = 3500 // fits into the smallest tree leaf
	maxRecordPieces  = 32
	newRecordSuffix  = ".new"
)

// RecordNames lists the records of the pool.
func (p *Pool) RecordNames() (names []string, err error) {
	defer sys.WrapError("list records", p.path, &err)
	dir, err := p.FindDir(recordsName)
	if errors.Is(err, unix.ENOENT) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	all, err := dir.Readdirnames(0)
	if err != nil {
		return nil, err
	}
	for _, name := range all {
		if !strings.HasSuffix(name, newRecordSuffix) { // left by a crash
			names = append(names, name)
		}
	}
	return names, nil
}

// ReadRecord returns the content of a record, or nil if there is none.
func (p *Pool) ReadRecord(name string) (content []byte, err error) {
	defer sys.WrapError("read record", path.Join(p.path, DirName, recordsName, name), &err)
	file, err := p.OpenPrivateFile([]string{recordsName}, name)
	if errors.Is(err, unix.ENOENT) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer file.Close() //nolint:errcheck // opened for reading
	content = []byte{}
	piece := make([]byte, recordPieceBytes)
	for i := range maxRecordPieces {
		n, err := unix.Fgetxattr(int(file.Fd()), recordAttribute+strconv.Itoa(i), piece)
		if errors.Is(err, unix.ENODATA) {
			break
		}
		if err != nil {
			return nil, err
		}
		content = append(content, piece[:n]...)
	}
	return content, nil
}

// RecordWritten returns when a record was last written, as OTransID and OTime for [Pool.NewerFiles].
func (p *Pool) RecordWritten(name string) (_ Subvolume, err error) {
	defer sys.WrapError("inspect record", path.Join(p.path, DirName, recordsName, name), &err)
	file, err := p.OpenPrivateFile([]string{recordsName}, name)
	if err != nil {
		return Subvolume{}, err
	}
	defer file.Close() //nolint:errcheck // opened for reading
	var st unix.Stat_t
	if err := unix.Fstat(int(file.Fd()), &st); err != nil {
		return Subvolume{}, err
	}
	const own = 0 // the tree of file
	written, err := fstree.Tree{Root: file, ID: own}.NeedInode(st.Ino)
	return Subvolume{OTransID: written.Created, OTime: written.Mtime}, err
}

// WriteRecord atomically replaces a record. Unless durable is set, a power failure before the next
// transaction undoes that. Calls for one name must not overlap.
func (p *Pool) WriteRecord(name string, content []byte, durable bool) (err error) {
	defer sys.WrapError("write record", path.Join(p.path, DirName, recordsName, name), &err)
	if len(content) > maxRecordPieces*recordPieceBytes {
		return unix.E2BIG
	}
	dir, err := p.Dir(recordsName)
	if err != nil {
		return err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	if err := createRecord(dir, name+newRecordSuffix, content, durable); err != nil {
		return err
	}
	if err := unix.Renameat(int(dir.Fd()), name+newRecordSuffix, int(dir.Fd()), name); err != nil {
		return err
	}
	if durable {
		return dir.Sync()
	}
	return nil
}

func createRecord(dir *os.File, name string, content []byte, durable bool) error {
	if err := sys.UnlinkIfPresent(dir, name); err != nil {
		return err
	}
	file, err := sys.OpenBeneath(dir, name, unix.O_RDONLY|unix.O_CREAT|unix.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // opened for reading
	for i := 0; len(content) > 0; i++ {
		n := min(len(content), recordPieceBytes)
		if err := unix.Fsetxattr(int(file.Fd()), recordAttribute+strconv.Itoa(i), content[:n], 0); err != nil {
			return err
		}
		content = content[n:]
	}
	if durable {
		return file.Sync()
	}
	return nil
}

// RemoveRecord removes a record if it exists. durable is as for WriteRecord.
func (p *Pool) RemoveRecord(name string, durable bool) (err error) {
	defer sys.WrapError("remove record", path.Join(p.path, DirName, recordsName, name), &err)
	return p.removeFile([]string{recordsName}, name, durable)
}
