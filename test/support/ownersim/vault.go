package ownersim

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/test/support/btrfstest"
	"btrmesh/vault/backend"
	"btrmesh/vault/format"
	"btrmesh/vault/repo"
	"btrmesh/vault/tree"
)

// This file reads a vault with only its recovery sheet. To the oracle, it is one more disk of the appliance that writes it.

const vaultPrefix = "vault/"

// vault is a vault in a directory or at a friend's, and the owner's knowledge of it.
type vault struct {
	name       string
	location   string // on its sheet
	mountPoint string // its directory, which may be on the host's disk
	key        string

	confirmed bool
	unplugged bool
	harmed    bool // an accident has changed its files at some time

	listing   string // of the files from which snapshots was read; empty to read them again
	snapshots []storedSnapshot
}

func (v *vault) pool() string { return vaultPrefix + v.name }

// dir returns the present location of the files.
func (v *vault) dir() string {
	if v.unplugged {
		return v.mountPoint + ".unplugged"
	}
	return v.mountPoint
}

func isVault(pool string) bool { return strings.HasPrefix(pool, vaultPrefix) }

// storedSnapshot is a snapshot in a vault, with the fields of its record that the oracle uses.
type storedSnapshot struct {
	Share     string     `json:"share"`
	ShareUUID btrfs.UUID `json:"share_uuid"`
	Origin    btrfs.UUID `json:"snapshot"`
	Local     btrfs.UUID `json:"local"`
	Taken     time.Time  `json:"taken"`
	Received  time.Time  `json:"received"`
	Tree      string     `json:"tree"`

	files  map[string]string
	damage error // why files is incomplete
}

// readVault returns the snapshots in the vault of an appliance. pools holds the subvolumes on all other disks.
//
//nolint:contextcheck,nolintlint // the oracle also reads after the context of a command has ended
func (s *sim) readVault(n *node, pools volumes) (list volumes) {
	s.must(n.vault.refresh(s.t.Context()))
	at := place{n, n.vault.pool()}
	for _, stored := range n.vault.snapshots {
		s.downloads[stored.downloadOrigin()] = stored.Origin
		d := btrfstest.Dumped{
			ID: uint64(stored.Received.UnixNano()), UUID: stored.Local, ReceivedUUID: stored.Origin, ReadOnly: true,
			Path:  path.Join(btrfs.DirName, stored.Share, btrfs.SnapshotName(stored.Taken)),
			Files: stored.files, Replica: stored.Share + "@" + n.Name(), ShareUUID: stored.ShareUUID,
		}
		if stored.damage == nil {
			list = append(list, s.identifyIgnoring(d, at))
			continue
		}
		if !n.vault.harmed {
			s.fail("%s in %s cannot be restored, although nobody touched the vault: %v", d.Path, at.pool, stored.damage)
		}
		c := s.moments[stored.Origin].content
		if original, exists := pools.find(stored.Origin); exists {
			c = original.content
		}
		d.Files = s.revisions[c].files
		s.suspect[d.UUID] = true // the daemon may take a while to notice that a run has healed it
		list = append(list, volume{Dumped: d, content: c, place: at, corrupt: true})
	}
	return list
}

// refresh reads all data of the vault again if a snapshot file or the index has changed.
func (v *vault) refresh(ctx context.Context) error {
	var readErr error
	for {
		listing, err := v.list()
		if err != nil {
			return err
		}
		if listing == v.listing { // otherwise a concurrent prune may have caused the error
			return readErr
		}
		v.listing = listing
		v.snapshots, readErr = v.readSnapshots(ctx)
	}
}

func (v *vault) list() (string, error) {
	var names []string
	for _, kind := range []backend.Kind{backend.Snapshot, backend.Index} {
		entries, err := os.ReadDir(filepath.Join(v.dir(), string(kind)))
		if err != nil {
			return "", err
		}
		names = append(names, string(kind))
		for _, e := range entries {
			names = append(names, e.Name())
		}
	}
	return strings.Join(names, " "), nil
}

// readSnapshots returns the snapshots of shares in the order of their arrival. It uses no cache.
func (v *vault) readSnapshots(ctx context.Context) (list []storedSnapshot, err error) {
	r, err := repo.Open(ctx, onlooker{backend.NewDir(v.dir())}, v.key, repo.Options{})
	if err != nil {
		return nil, fmt.Errorf("open vault %s with its sheet: %w", v.name, err)
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	err = r.Read(ctx, func(ctx context.Context, reader *repo.Reader) error {
		all, unreadable, err := reader.Snapshots(ctx)
		if err != nil {
			return err
		}
		if len(unreadable) > 0 && !v.harmed {
			return fmt.Errorf("vault %s has the unreadable snapshot files %v", v.name, unreadable)
		}
		blobs := &blobMemo{Reader: reader, loaded: map[format.Blob][]byte{}}
		for _, file := range all {
			var record struct{ Snapshot *storedSnapshot }
			if err := json.Unmarshal(file.Record, &record); err != nil {
				return err
			}
			if stored := record.Snapshot; stored != nil { // otherwise it is a manifest
				stored.files, stored.damage = readFiles(ctx, blobs, file)
				list = append(list, *stored)
			}
		}
		return nil
	})
	slices.SortStableFunc(list, func(a, b storedSnapshot) int { return a.Received.Compare(b.Received) })
	return slices.CompactFunc(list, func(a, b storedSnapshot) bool { return a.Local == b.Local }), err
}

// readFiles returns the regular files at the top of a snapshot. The owner makes no plain directories.
func readFiles(ctx context.Context, blobs *blobMemo, snapshot repo.Stored) (map[string]string, error) {
	t, err := tree.Open(ctx, blobs, snapshot.Tree, snapshot.Paths[0])
	if err != nil {
		return nil, err
	}
	listing, err := blobs.Load(ctx, format.Blob{Type: format.TreeBlob, ID: t.Root().Subtree})
	if err != nil {
		return nil, err
	}
	var dir struct {
		Nodes []struct {
			Name, Type string
			Content    []format.ID
		}
	}
	if err := json.Unmarshal(listing, &dir); err != nil {
		return nil, err
	}
	files := map[string]string{}
	for _, n := range dir.Nodes {
		if n.Type != "file" {
			continue
		}
		var content strings.Builder
		for _, id := range n.Content {
			data, err := blobs.Load(ctx, format.Blob{Type: format.DataBlob, ID: id})
			if err != nil {
				return nil, err
			}
			content.Write(data)
		}
		files[n.Name] = content.String()
	}
	return files, nil
}

// blobMemo loads each blob once, because snapshots have most of them in common.
type blobMemo struct {
	*repo.Reader
	loaded map[format.Blob][]byte
}

func (m *blobMemo) Load(ctx context.Context, blob format.Blob) ([]byte, error) {
	if data, found := m.loaded[blob]; found {
		return data, nil
	}
	data, err := m.Reader.Load(ctx, blob)
	if err == nil {
		m.loaded[blob] = data
	}
	return data, err
}

// onlooker is a backend that changes nothing and sees no locks, so that the oracle and the daemon never wait for each other.
type onlooker struct{ backend.Backend }

func (onlooker) Save(context.Context, backend.Handle, []byte) error { return backend.ErrReadOnly }
func (onlooker) Remove(context.Context, backend.Handle) error       { return backend.ErrReadOnly }

func (o onlooker) List(ctx context.Context, kind backend.Kind, visit func(backend.Info) error) error {
	if kind == backend.Lock {
		return nil
	}
	return o.Backend.List(ctx, kind, visit)
}
