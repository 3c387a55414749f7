package repo

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

// maxListed bounds the memory of a listing. This many packs hold 64 TiB.
const maxListed = 1 << 22

var configHandle = backend.Handle{Kind: backend.Config}

// listing has the sizes of the files of one kind.
type listing map[format.ID]int64

func (l listing) sorted() []format.ID { return slices.SortedFunc(maps.Keys(l), format.ID.Compare) }

func (l listing) total() (bytes int64) {
	for _, size := range l {
		bytes += size
	}
	return bytes
}

func (l listing) has(id format.ID) bool {
	_, found := l[id]
	return found
}

func (l listing) sizeOf(name string) (size int64, found bool) {
	id, err := format.ParseID(name)
	size, found = l[id]
	return size, found && err == nil
}

func handle(kind backend.Kind, id format.ID) backend.Handle {
	return backend.Handle{Kind: kind, Name: id.String()}
}

// list returns the files of a kind. Like restic, it ignores a name that is not an ID.
func list(ctx context.Context, store backend.Backend, kind backend.Kind) (listing, error) {
	files := listing{}
	err := store.List(ctx, kind, func(info backend.Info) error {
		if len(files) >= maxListed {
			return fmt.Errorf("more than %d files", maxListed)
		}
		if id, err := format.ParseID(info.Name); err == nil && id.String() == info.Name {
			files[id] = info.Size
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("list %s: %w", kind, err)
	}
	return files, nil
}

func maxFileSize(kind backend.Kind) int64 {
	switch kind {
	case backend.Config:
		return format.MaxConfigSize
	case backend.Key:
		return format.MaxKeyFileSize
	case backend.Lock:
		return format.MaxLockSize
	case backend.Snapshot:
		return format.MaxSnapshotSize
	default:
		return format.MaxIndexSize
	}
}

// loadFile reads a whole file and checks it against its name.
func loadFile(ctx context.Context, store backend.Backend, h backend.Handle, size int64) ([]byte, error) {
	if size <= 0 || size > maxFileSize(h.Kind) {
		return nil, fmt.Errorf("read %s: %w", h.Path(), errAltered)
	}
	content := make([]byte, size)
	if err := store.Load(ctx, h, 0, content); err != nil {
		return nil, fmt.Errorf("read %s: %w", h.Path(), err)
	}
	if h.Kind != backend.Config && format.Hash(content).String() != h.Name {
		return nil, fmt.Errorf("read %s: %w", h.Path(), errAltered)
	}
	return content, nil
}

// loadUnlisted is loadFile for a file of unknown size.
func loadUnlisted(ctx context.Context, store backend.Backend, h backend.Handle) ([]byte, error) {
	size, err := store.Size(ctx, h)
	if err != nil {
		return nil, fmt.Errorf("find %s: %w", h.Path(), err)
	}
	return loadFile(ctx, store, h, size)
}

// saveFile stores content under its hash.
func saveFile(ctx context.Context, store backend.Backend, kind backend.Kind, content []byte) (format.ID, error) {
	id := format.Hash(content)
	if err := store.Save(ctx, handle(kind, id), content); err != nil {
		return format.ID{}, fmt.Errorf("write to %s: %w", kind, err)
	}
	return id, nil
}

func removeFile(ctx context.Context, store backend.Backend, h backend.Handle) error {
	if err := store.Remove(ctx, h); err != nil {
		return fmt.Errorf("delete %s: %w", h.Path(), err)
	}
	return nil
}

func exists(ctx context.Context, store backend.Backend, h backend.Handle) (bool, error) {
	_, err := store.Size(ctx, h)
	if isMissing(err) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("find %s: %w", h.Path(), err)
	}
	return true, nil
}
