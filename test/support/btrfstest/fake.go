package btrfstest

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
)

// Fake is an in-memory pool that can be both source and target. It has the methods of
// [receive.Target] and the replication methods of [btrfs.Pool], and returns the same errors. Its
// files have only a path and content, but its send streams use the real format. Calls block only in
// the reader or writer passed to them, so a node that uses a Fake can run under testing/synctest.
//
// Like a disk, a Fake outlives its node: close the node, optionally call Crash, and start another
// on the same Fake. It is safe for concurrent use. The zero value is not valid; use [NewFake].
type Fake struct {
	label  string
	uuid   btrfs.UUID
	faults faults

	mu          sync.Mutex
	uuids       *rand.ChaCha8
	clock       func() time.Time // see SetClock
	total       uint64           // bytes; see Resize
	transaction uint64           // latest transaction ID
	lastID      uint64
	crashes     int // number of calls to Crash
	shares      map[string]*volume
	sources     []*btrfs.Snapshot
	replicas    []*replica
	incoming    map[string]*staging // keyed by staging name
	assemblies  []*assembly
	volumes     map[btrfs.UUID]*volume
	meta        map[string][]byte // files in .btrmesh
	metaWritten map[string]uint64 // the transaction of each
}

// volume is a subvolume.
type volume struct {
	id         uint64
	uuid       btrfs.UUID
	parent     btrfs.UUID // the subvolume that this is a snapshot of
	received   btrfs.UUID // the source subvolume, if this was received
	ctransid   uint64     // the source's value, if this was received
	created    uint64     // transaction
	generation uint64
	written    uint64 // the transaction of the last WriteFile
	frozen     bool   // a share that is read-only
	readOnly   bool
	sending    int // sends in progress
	files      files
	nested     []string // in a source snapshot: the sorted paths of the shares that were inside its share
	notes      map[string][]byte
}

// fakeSize is the size of a new Fake in bytes.
const fakeSize = 1 << 40

// NewFake returns an empty pool of 1 TiB with random UUIDs.
func NewFake(label string) *Fake { return NewSeededFake(label, fmt.Sprint(rand.Uint64())) }

// NewSeededFake is like [NewFake], but derives all UUIDs from seed. The pools of one test need different seeds.
func NewSeededFake(label, seed string) *Fake {
	f := &Fake{
		label: label, uuids: rand.NewChaCha8(sha256.Sum256([]byte(seed))), total: fakeSize, transaction: 10, lastID: 256,
		shares: map[string]*volume{}, incoming: map[string]*staging{}, volumes: map[btrfs.UUID]*volume{},
		metaWritten: map[string]uint64{},
	}
	f.uuid = f.newUUID()
	return f
}

// newUUID returns the next UUID. The caller holds mu.
func (f *Fake) newUUID() btrfs.UUID {
	var u btrfs.UUID
	_, _ = f.uuids.Read(u[:]) // never fails
	return u
}

// SetClock sets the wall clock of the machine that has the pool. It dates commits and promotions.
// The default is the clock of the system.
func (f *Fake) SetClock(now func() time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.clock = now
}

// Inject schedules a fault. If several faults match a call, the first one injected applies.
func (f *Fake) Inject(x Fault) { f.faults.inject(x) }

// Heal cancels all pending faults.
func (f *Fake) Heal() { f.faults.heal() }

// Calls returns how often op was called so far.
func (f *Fake) Calls(op Op) int { return f.faults.count(op) }

// Resize sets the capacity in bytes. A capacity below the current usage makes the pool full, so
// that writes and receives fail with ENOSPC. Identical file contents count once.
func (f *Fake) Resize(total uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.total = total
}

// Crash simulates kill -9 or a power failure. Calls in progress have no further effect and return
// ErrCrashed at their next step. Partial receives stay in incoming/ until Sweep. Committed
// snapshots survive.
func (f *Fake) Crash() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.crashes++
	for _, s := range f.incoming {
		s.running = false
	}
	for _, v := range f.volumes {
		v.sending = 0
	}
}

// crashed returns ErrCrashed if the crash count has changed from since.
func (f *Fake) crashed(since int) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.crashes != since {
		return ErrCrashed
	}
	return nil
}

// UUID returns the simulated file system UUID.
func (f *Fake) UUID() btrfs.UUID { return f.uuid }

// Label returns the name given to NewFake.
func (f *Fake) Label() string { return f.label }

// Path returns the simulated mount point, which does not exist on disk.
func (f *Fake) Path() string { return "/fake/" + f.label }

// Lock returns the injected fault, if any, and has no other effect.
func (f *Fake) Lock() error { return f.faults.next(OpLock).Err }

// Close does nothing. The pool remains usable.
func (f *Fake) Close() error { return nil }

// Space reports capacity and free space. Identical file contents count once, like reflinks.
func (f *Fake) Space() (btrfs.Space, error) {
	if x := f.faults.next(OpSpace); x.Err != nil {
		return btrfs.Space{}, x.Err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	free := f.free()
	return btrfs.Space{Total: f.total, Free: free, Unallocated: free, Metadata: free, Profile: "single"}, nil
}

// Health reports the pool's space and no problems.
func (f *Fake) Health() (btrfs.Health, error) {
	space, err := f.Space()
	return btrfs.Health{Space: space}, err
}

// free returns the number of unused bytes. The caller must hold f.mu.
func (f *Fake) free() uint64 {
	seen := map[int][]string{} // by length, because hashing large files on every call is slow
	var used uint64
	for _, s := range f.incoming {
		used += uint64(s.taken.Load())
	}
	for _, v := range f.volumes {
		for _, content := range v.files {
			if !slices.Contains(seen[len(content)], content) {
				seen[len(content)] = append(seen[len(content)], content)
				used += uint64(len(content))
			}
		}
	}
	return f.total - min(used, f.total)
}

// add registers a subvolume in a new transaction. The caller must hold f.mu.
func (f *Fake) add(v *volume) *volume {
	f.transaction++
	f.lastID++
	v.id, v.uuid, v.generation = f.lastID, f.newUUID(), f.transaction
	v.created = v.generation
	f.volumes[v.uuid] = v
	return v
}

// CreateShare makes an empty share.
func (f *Fake) CreateShare(name string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := checkShareName(name); err != nil {
		return &btrfs.Error{Op: "create share", Path: name, Err: err}
	}
	if f.shares[name] != nil {
		return &btrfs.Error{Op: "create share", Path: name, Err: fs.ErrExist}
	}
	f.shares[name] = f.add(&volume{files: files{}})
	f.touchOuter(name)
	return nil
}

// touchOuter notes a change of the share, if any, whose directory has the entry name. The caller must hold f.mu.
func (f *Fake) touchOuter(name string) {
	for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
		if outer := f.shares[dir]; outer != nil {
			f.transaction++
			outer.generation = f.transaction
			return
		}
	}
}

// RenameShare renames a share and the shares nested in it, as mv does.
func (f *Fake) RenameShare(name, to string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.shares[name] == nil {
		return &btrfs.Error{Op: "rename share", Path: name, Err: fs.ErrNotExist}
	}
	moved := map[string]*volume{}
	for old, v := range f.shares {
		if old == name || strings.HasPrefix(old, name+"/") {
			moved[to+strings.TrimPrefix(old, name)] = v
			delete(f.shares, old)
		}
	}
	maps.Copy(f.shares, moved)
	f.touchOuter(name)
	f.touchOuter(to)
	return nil
}

// HideShare deletes a share and returns a function that puts it back.
func (f *Fake) HideShare(name string) (undo func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	hidden := f.shares[name]
	if hidden == nil {
		return func() {}
	}
	delete(f.shares, name)
	delete(f.volumes, hidden.uuid)
	return func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.shares[name], f.volumes[hidden.uuid] = hidden, hidden
	}
}

// WriteFile creates or replaces a file in a share.
func (f *Fake) WriteFile(share, name string, data []byte) error {
	return f.change("write", share, name, func(tree files) error {
		if uint64(len(data)) > f.free() {
			return unix.ENOSPC
		}
		tree[name] = string(data)
		return nil
	})
}

// RemoveFile removes a file from a share. A directory disappears with its last file.
func (f *Fake) RemoveFile(share, name string) error {
	return f.change("remove", share, name, func(tree files) error {
		if _, found := tree[name]; !found {
			return fs.ErrNotExist
		}
		delete(tree, name)
		return nil
	})
}

func (f *Fake) change(op, share, name string, do func(files) error) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	v, err := f.shareCalled(share), fs.ErrNotExist
	if v != nil && v.frozen {
		err = unix.EROFS
	} else if v != nil && fs.ValidPath(name) {
		err = do(v.files)
	}
	if err != nil {
		return &btrfs.Error{Op: op, Path: path.Join(share, name), Err: err}
	}
	f.transaction++
	v.generation = f.transaction
	if op == "write" {
		v.written = f.transaction
	}
	return nil
}

// Files returns the contents of a subvolume's files by name. The argument is the absolute path of a
// share, a source snapshot or a committed snapshot's data directory.
func (f *Fake) Files(at string) (map[string]string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if v := f.at(strings.TrimPrefix(at, f.Path()+"/")); v != nil {
		return maps.Clone(v.files), nil
	}
	return nil, &fs.PathError{Op: "open", Path: at, Err: fs.ErrNotExist}
}

// FilesOf returns all files of a subvolume, by its UUID.
func (f *Fake) FilesOf(subvolume btrfs.UUID) (map[string]string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if v := f.volumes[subvolume]; v != nil {
		return maps.Clone(v.files), nil
	}
	return nil, btrfs.ErrNotSubvolume
}

// at returns the subvolume at a pool-relative path, or nil.
func (f *Fake) at(rel string) *volume {
	if v := f.shares[rel]; v != nil {
		return v
	}
	for _, s := range f.sources {
		if rel == s.Path() {
			return f.volumes[s.UUID]
		}
	}
	for _, r := range f.replicas {
		for _, s := range r.snapshots {
			if rel == path.Join(r.path, s.Dir, "data") {
				return f.volumes[s.UUID]
			}
		}
	}
	return nil
}

// call runs do with f.mu held, subject to cancellation of ctx and any fault injected for op.
func call[T any](ctx context.Context, f *Fake, op Op, do func() (T, error)) (T, error) {
	var none T
	fault := f.faults.next(op)
	if err := fault.early(); err != nil {
		return none, fmt.Errorf("%s: %w", op, err)
	}
	if ctx.Err() != nil {
		return none, context.Cause(ctx)
	}
	defer time.Sleep(fault.Pause) //nolint:forbidigo // the delay is the fault
	f.mu.Lock()
	defer f.mu.Unlock()
	result, err := do()
	if lost := fault.late(); err == nil && lost != nil {
		return none, fmt.Errorf("%s: %w", op, lost)
	}
	return result, err
}

// checkShareName validates name by the rules of [btrfs.Pool.Share].
func checkShareName(name string) error {
	if !fs.ValidPath(name) || name == "." || slices.Index(strings.Split(name, "/"), btrfs.DirName) == 0 {
		return fs.ErrInvalid
	}
	return nil
}
