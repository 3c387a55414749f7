//go:build root

package simulation

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/lab"
	"btrmesh/test/support/ownersim"
)

var realOwnerSeeds = flag.Uint64("owner.real-seeds", 2, "number of owner simulations on real daemons; select one with -run")

//test:long
//test:split
func TestOwnerSimulation_RealDaemons(t *testing.T) {
	t.Parallel()
	const command = "sudo unshare --mount go test -tags root ./test/simulation -timeout 2h"
	ownersim.Suite{Seeds: *realOwnerSeeds, Command: command, Drive: driveReal}.Test(t)
}

func driveReal(t *testing.T, config ownersim.Config) {
	t.Helper()
	t.Parallel()
	var appliances []ownersim.Appliance
	for _, a := range lab.New(t, "nas-a", "nas-b", "nas-c").Nodes {
		appliances = append(appliances, startRealAppliance(a))
	}
	config.Steps = 20
	config.Patience = time.Minute
	ownersim.Run(t, config, appliances...)
}

// realAppliance implements ownersim.Appliance.
type realAppliance struct {
	*lab.Appliance
	usb   *btrfs.Pool
	spare *btrfs.Pool
}

// startRealAppliance starts a with a second pool.
func startRealAppliance(a *lab.Appliance) *realAppliance {
	usb := btrfstest.NewPool(a.T, btrfstest.PoolOptions{Size: lab.PoolSize, Label: ownersim.USB})
	started := &realAppliance{Appliance: a, usb: usb}
	a.T.Cleanup(started.Kill) // before that pool is unmounted
	a.Shelf = usb.Path()
	a.Start()
	return started
}

func (a *realAppliance) Name() string    { return a.Appliance.Name }
func (a *realAppliance) Address() string { return a.Addr }
func (a *realAppliance) Kill()           { a.Appliance.Kill(syscall.SIGKILL) }
func (a *realAppliance) Stop()           { a.Appliance.Kill(syscall.SIGTERM) }

func (a *realAppliance) Disk(pool string) ownersim.Disk {
	if pool == ownersim.USB {
		return realDisk{a.T, a.usb}
	}
	return realDisk{a.T, a.Pool}
}

func (a *realAppliance) LoseDatabase() {
	a.Stop()
	if err := os.RemoveAll(filepath.Join(a.Dir, "state/state")); err != nil {
		a.T.Fatal(err)
	}
	a.Start()
}

// PlugUSB imitates a missing disk with an empty mount point.
func (a *realAppliance) PlugUSB(attached bool) {
	a.Stop()
	a.Shelf = a.T.TempDir()
	if attached {
		a.Shelf = a.usb.Path()
	}
	a.Start()
}

func (a *realAppliance) SwapDisk() {
	if a.spare == nil {
		a.spare = btrfstest.NewPool(a.T, btrfstest.PoolOptions{Size: lab.PoolSize})
		a.T.Cleanup(a.Kill) // before the new pool is unmounted
	}
	a.Pool, a.spare = a.spare, a.Pool
}

func (a *realAppliance) Request(r *http.Request) ([]byte, error) {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", a.Socket())
	}
	response, err := (&http.Transport{DialContext: dial, DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		return nil, err
	}
	body, err := io.ReadAll(response.Body)
	return body, errors.Join(err, response.Body.Close())
}

// realDisk implements ownersim.Disk. It reads directories itself instead of
// using the listings that the daemon relies on.
type realDisk struct {
	t    testing.TB
	pool *btrfs.Pool
}

func (d realDisk) abs(path ...string) string {
	return filepath.Join(d.pool.Path(), filepath.Join(path...))
}

func (d realDisk) with(path string, mode int, do func(*os.File) error) error {
	f, err := os.OpenFile(d.abs(path), mode, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(do(f), f.Close())
}

func (d realDisk) glob(patterns ...string) (paths []string) {
	for _, pattern := range patterns {
		matches, err := fs.Glob(os.DirFS(d.abs()), pattern)
		if err != nil {
			d.t.Fatal(err)
		}
		paths = append(paths, matches...)
	}
	return paths
}

// subvolumes returns the paths of all shares and snapshots. The owner makes no plain directories.
func (d realDisk) subvolumes() []string {
	const rootInode = 256
	paths := d.glob("[^.]*", "[^.]*/*", "[^.]*/*/*", "[^.]*/*/*/*", ".btrmesh/snapshots/*/*", ".btrmesh/replicas/*/*/[0-9]*/data")
	return slices.DeleteFunc(paths, func(path string) bool {
		var stat unix.Stat_t
		return unix.Lstat(d.abs(path), &stat) != nil || stat.Ino != rootInode
	})
}

func (d realDisk) Dump() (list []btrfstest.Dumped, err error) {
	holders := map[string][]string{}
	for _, link := range d.glob(".btrmesh/send/*/*") {
		if target, err := filepath.EvalSymlinks(d.abs(link)); err == nil {
			holders[target] = append(holders[target], filepath.Base(filepath.Dir(link)))
		}
	}
	for _, path := range d.subvolumes() {
		v, err := d.dump(path)
		if _, statErr := os.Stat(d.abs(path)); errors.Is(statErr, fs.ErrNotExist) {
			continue // the daemon deleted it meanwhile
		}
		if err != nil {
			return nil, err
		}
		v.Tasks = holders[d.abs(path)]
		list = append(list, v)
	}
	return list, nil
}

func (d realDisk) dump(path string) (btrfstest.Dumped, error) {
	v := btrfstest.Dumped{Path: path, Files: map[string]string{}}
	err := d.with(path, os.O_RDONLY|unix.O_NOATIME, func(dir *os.File) error {
		entries, err := dir.ReadDir(0)
		if err != nil {
			return err
		}
		for _, entry := range slices.DeleteFunc(entries, fs.DirEntry.IsDir) { // nested subvolumes and their placeholders
			if v.Files[entry.Name()], err = d.read(filepath.Join(path, entry.Name())); err != nil {
				return err
			}
		}
		v.Subvolume, err = btrfs.Info(dir)
		return err
	})
	if err != nil || !strings.HasPrefix(path, ".btrmesh/replicas/") {
		return v, err
	}
	var sidecar struct {
		Share      string     `json:"share"`
		SourceName string     `json:"source_name"`
		ShareUUID  btrfs.UUID `json:"share_uuid"`
		Before     btrfs.UUID `json:"before"`
		Received   time.Time  `json:"received"`
	}
	err = d.with(path+"/../snapshot.json", os.O_RDONLY|unix.O_NOATIME, func(f *os.File) error {
		return json.NewDecoder(f).Decode(&sidecar)
	})
	v.Replica, v.ShareUUID = sidecar.Share+"@"+sidecar.SourceName, sidecar.ShareUUID
	v.Committed = sidecar.Received
	v.IsInserted = !sidecar.Before.IsZero()
	return v, err
}

// read reads a file from the disk rather than the page cache.
func (d realDisk) read(path string) (string, error) {
	var content bytes.Buffer
	err := d.with(path, os.O_RDONLY|unix.O_NOATIME, func(f *os.File) error {
		if err := unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED); err != nil {
			return err
		}
		_, err := content.ReadFrom(f)
		return err
	})
	if errors.Is(err, unix.EIO) {
		return btrfstest.Unreadable, nil
	}
	return content.String(), err
}

func (d realDisk) CreateShare(name string) error {
	return d.with(filepath.Dir(name), os.O_RDONLY, func(dir *os.File) error { return btrfs.CreateSubvolume(dir, filepath.Base(name)) })
}

func (d realDisk) RenameShare(name, to string) error { return os.Rename(d.abs(name), d.abs(to)) }

// WriteFile overwrites in place, so that a concurrent snapshot never sees an empty file.
func (d realDisk) WriteFile(share, name string, data []byte) error {
	return d.with(filepath.Join(share, name), os.O_WRONLY|os.O_CREATE, func(f *os.File) error {
		_, err := f.Write(data)
		return err
	})
}

func (d realDisk) CloneSubvolume(path, share string) error {
	return d.with(".", os.O_RDONLY, func(top *os.File) error {
		return d.with(path, os.O_RDONLY, func(from *os.File) error { return btrfs.CreateSnapshot(top, share, from, false) })
	})
}

// DeleteSubvolume makes the enclosing share writable if it must, as an owner does after a handover.
func (d realDisk) DeleteSubvolume(path string) error {
	v, err := d.dump(path)
	if err != nil {
		return err
	}
	remove := func(top *os.File) error { return btrfs.DeleteByID(top, v.ID) }
	if err := d.with(".", os.O_RDONLY, remove); !errors.Is(err, unix.EROFS) {
		return err
	}
	if err := d.MakeWritable(filepath.Dir(path)); err != nil {
		return err
	}
	return d.with(".", os.O_RDONLY, remove)
}

func (d realDisk) MakeWritable(path string) error {
	return d.with(path, os.O_RDONLY, func(dir *os.File) error { return btrfs.SetReadOnly(dir, false) })
}

// CorruptFile damages one occurrence of the content after another until it hits
// the file. Freed blocks and older snapshots may have the same content.
func (d realDisk) CorruptFile(path, name string) error {
	for {
		content, err := d.read(filepath.Join(path, name))
		if err != nil || content == btrfstest.Unreadable {
			return err
		}
		btrfstest.Corrupt(d.t, d.pool, []byte(content))
	}
}

// SetFull takes all but a few megabytes of the pool with a preallocated file, or removes that file.
func (d realDisk) SetFull(full bool) error {
	const filler, remainder = ".filler", 8 << 20
	if !full {
		if err := os.Remove(d.abs(filler)); err != nil {
			return err
		}
		return d.pool.SyncFS()
	}
	var stat unix.Statfs_t
	if err := unix.Statfs(d.abs(), &stat); err != nil {
		return err
	}
	return d.with(filler, os.O_WRONLY|os.O_CREATE, func(f *os.File) error {
		err := unix.Fallocate(int(f.Fd()), 0, 0, int64(stat.Bavail)*stat.Bsize-remainder)
		if errors.Is(err, unix.ENOSPC) { // it keeps the part that fitted
			return nil
		}
		return err
	})
}
