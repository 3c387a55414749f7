// Package vaultpool keeps the vaults of an appliance: their keys, their state, and the appliance's own record of
// the snapshots in them.
//
// A vault is presented as a pool that holds only replicas. The catalog, the guard and the inventory therefore
// treat its snapshots like any others. Package vaultjobs decides when a vault is written, checked and pruned.
//
//	STATE/vaults/NAME/
//	    vault.json          its location and state
//	    key, credentials    the secrets, which are stored nowhere else
//	    snapshots/UUID      one snapshot, as it was committed
//	    records/NAME        the catalog's pins and settings
//	    cache/              disposable
//	STATE/vaults/.ssh-key-HASH  a generated SSH key that no vault uses yet
//
// Only the storage's answer is evidence. Every session ends in Vault.noteOutcome. An outage counts until a probe succeeds,
// and a sign of damage or a new location until a check has finished. The probe that ends an outage also looks for lost
// packs. A DirStamp reveals a copy in the place of a directory, which counts as a new location. For replicas in pools,
// verify.Service.NoteUnreadable records what any command fails to read.
//
// A vault has one writer. Its manifest names that appliance with an epoch, which a takeover raises. The manifest also
// carries the tasks, policies and pins for a recovery.
//
// Reading needs no ownership. A Visit keeps in memory what a takeover would store. It takes no lock, so it reads the index
// again when a prune has moved a blob.
package vaultpool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/memory"
	"btrmesh/internal/stall"
	"btrmesh/mesh/core/pools"
	"btrmesh/vault/s3"
	"btrmesh/vault/sftp"
)

// Deps are the dependencies of a Set.
type Deps struct {
	Me    certs.ID
	Name  func() string
	Build string // version of the program
	Dir   string // holds one directory for each vault
	Log   *slog.Logger
	Now   func() time.Time      // the wall clock
	Zone  func() *time.Location // of the hours of limits

	// IsReserved reports whether the appliance uses a name for anything but the vault whose pool has a UUID.
	IsReserved func(name string, vault btrfs.UUID) (bool, error)

	Memory  *memory.Budget // see repo.Options
	MountAt func(path string) *stall.Mount
	// Changed is called when a vault has become available or unavailable. It must not block.
	Changed func()
	Dial    s3.Dialer // opens the connections to buckets and servers; nil outside simulations
	// DialHost is stream.Endpoint.DialHost.
	DialHost func(ctx context.Context, address string, host [16]byte, guest, caller *certs.Identity) (net.Conn, error)
}

// Set holds the vaults of an appliance. It is safe for concurrent use.
type Set struct {
	Deps

	attention chan struct{} // see Attention
	adding    chan struct{} // held while a vault is added or removed
	inspected inspection    // guarded by adding
	spareSSH  sftp.Spare

	mu      sync.Mutex
	counted map[string]countedTree // by the path of the share in a snapshot
	vaults  []*Vault               // sorted by name; replaced, but never modified
	broken  []Broken
}

// Broken is a vault whose local files cannot be read.
type Broken struct {
	Name string
	Err  error
}

var _ pools.Vaults = (*Set)(nil)

// New returns an empty Set. It does no I/O.
func New(d Deps) *Set {
	return &Set{
		Deps: d, attention: make(chan struct{}, 1), adding: make(chan struct{}, 1),
		counted: map[string]countedTree{},
	}
}

// Load reads the local files of all vaults. It does not contact their storage.
func (s *Set) Load() error {
	entries, err := os.ReadDir(s.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("list vaults: %w", err)
	}
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), visitPrefix) || s.dirOf(entry.Name()) == s.inspectionCache() {
			if err := os.RemoveAll(s.dirOf(entry.Name())); err != nil {
				s.Log.Warn("cache of a visit not removed", "err", err)
			}
		}
		if strings.HasPrefix(entry.Name(), ".") { // an addition or removal was interrupted
			continue
		}
		v, err := s.load(entry.Name())
		if err != nil {
			s.Log.Error("vault not loaded", "vault", entry.Name(), "err", err)
			s.broken = append(s.broken, Broken{entry.Name(), err})
			continue
		}
		s.put(v)
	}
	return nil
}

// Close closes all vaults. Nothing may use them any more.
func (s *Set) Close() error {
	var failures []error
	for _, v := range s.All() {
		failures = append(failures, v.close())
	}
	s.spareSSH.Close()
	return errors.Join(failures...)
}

// All returns the vaults, sorted by name. The caller must not modify the result.
func (s *Set) All() []*Vault {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.vaults
}

// Broken returns the vaults that Load could not read, and that have not been added again or removed since.
func (s *Set) Broken() []Broken {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.broken)
}

// Named returns a vault, or nil.
func (s *Set) Named(name string) *Vault {
	for _, v := range s.All() {
		if v.name == name {
			return v
		}
	}
	return nil
}

// OfPool returns the vault with a pool name. The error is one for users.
func (s *Set) OfPool(pool string) (*Vault, error) {
	name, _ := model.VaultOf(pool)
	v := s.Named(name)
	if v == nil {
		return nil, fail.VaultNotFound(name)
	}
	return v, nil
}

// put adds a vault, and replaces any of the same name.
func (s *Set) put(v *Vault) {
	s.drop(v.name)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.vaults = append(slices.Clone(s.vaults), v)
	slices.SortFunc(s.vaults, func(a, b *Vault) int { return cmp.Compare(a.name, b.name) })
}

func (s *Set) drop(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.vaults = slices.DeleteFunc(slices.Clone(s.vaults), func(v *Vault) bool { return v.name == name })
	s.broken = slices.DeleteFunc(s.broken, func(b Broken) bool { return b.Name == name })
}

func (s *Set) dirOf(name string) string { return filepath.Join(s.Dir, name) }

// Views implements pools.Vaults.
func (s *Set) Views() []pools.View {
	var views []pools.View
	for _, v := range s.All() {
		views = append(views, v.View())
	}
	return views
}

// Open implements pools.Vaults. A writer does not rely on an earlier failure, because the disk may just have been mounted.
func (s *Set) Open(ctx context.Context, view pools.View, write bool) (*pools.Pool, error) {
	v, err := s.OfPool(view.Name)
	if err != nil {
		return nil, err
	}
	status := v.Status()
	state := v.State()
	isUnknown := status.ProbedAt.IsZero()
	expiry := status.LockExpiry()
	hasLockExpired := status.Problem == nil && !expiry.IsZero() && s.Now().After(expiry)
	isUnplugged := state.Location.IsDirectory() && v.View().IsUnplugged()
	switch {
	case state.Inherited.IsUnread && (isUnknown || hasLockExpired), write && status.Problem != nil:
		v.Probe(ctx)
	case isUnknown && status.Problem != nil: // from before a restart
		v.ProbeBriefly(ctx)
	case isUnplugged && status.seenRemounts < status.remounts: // its disk may just have been mounted
		v.ProbeBriefly(ctx)
	case !isUnknown || !state.Location.IsDirectory(): // a listing does not wait for a bucket
	case write:
		v.Probe(ctx)
	default:
		v.ProbeBriefly(ctx)
	}
	if view = v.View(); !view.Usable(write) {
		return nil, &pools.Error{View: view}
	}
	return v.Pool(), nil
}

// IsBusy implements pools.Vaults.
func (s *Set) IsBusy(view pools.View) bool {
	v, err := s.OfPool(view.Name)
	return err == nil && v.Status().Sessions > 0
}

// Remounted implements pools.Vaults.
func (s *Set) Remounted() {
	for _, v := range s.All() {
		v.changeStatus(func(status *Status) { status.remounts++ })
	}
	s.RequestAttention()
}

// Attention receives a signal when a vault may need to be probed, checked or pruned before its usual time.
func (s *Set) Attention() <-chan struct{} { return s.attention }

// RequestAttention sends that signal. It does not block.
func (s *Set) RequestAttention() {
	select {
	case s.attention <- struct{}{}:
	default: // a signal is already pending
	}
}
