package s3

import (
	"context"
	"fmt"
	"io/fs"
	"time"

	"btrmesh/vault/backend"
)

// AsOf returns a read-only view of the files that were current at a time, by the server's clock. The view has no
// locks, and it lacks any version that a lifecycle rule has expired since. It takes about 200 bytes of memory per file.
//
// The error wraps ErrNotVersioned or ErrNoVaultThen if the bucket cannot show that time.
func (b *Bucket) AsOf(ctx context.Context, at time.Time) (backend.Backend, error) {
	versioning, err := b.versioning(ctx)
	if err != nil && !isUnanswered(err) {
		return nil, err
	}
	if versioning == VersioningOff {
		return nil, ErrNotVersioned
	}
	line, err := b.timelineAt(ctx, at)
	if err != nil {
		return nil, err
	}
	view := &pastView{bucket: b, files: map[backend.Kind]map[string]pastFile{}}
	for _, kind := range lastingKinds() {
		files := map[string]pastFile{}
		err := line.walk(ctx, kind, func(h history) error {
			if h.then.exists {
				files[h.file.Name] = pastFile{version: h.then.id, size: h.then.size}
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
		view.files[kind] = files
	}
	return view, nil
}

// pastView is the backend.Backend that AsOf returns.
type pastView struct {
	bucket *Bucket
	files  map[backend.Kind]map[string]pastFile // by name
}

type pastFile struct {
	version string
	size    int64
}

func (v *pastView) find(ctx context.Context, h backend.Handle) (pastFile, error) {
	if err := ctx.Err(); err != nil {
		return pastFile{}, err
	}
	file, ok := v.files[h.Kind][h.Name]
	if !ok {
		return pastFile{}, fmt.Errorf("look up %s: %w", h.Path(), fs.ErrNotExist)
	}
	return file, nil
}

func (v *pastView) Load(ctx context.Context, h backend.Handle, offset int64, buf []byte) error {
	file, err := v.find(ctx, h)
	if err != nil {
		return err
	}
	return v.bucket.read(ctx, object{path: h.Path(), version: file.version}, offset, buf)
}

func (v *pastView) Size(ctx context.Context, h backend.Handle) (int64, error) {
	file, err := v.find(ctx, h)
	return file.size, err
}

func (v *pastView) List(ctx context.Context, kind backend.Kind, visit func(backend.Info) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	for name, file := range v.files[kind] {
		if err := visit(backend.Info{Name: name, Size: file.size}); err != nil {
			return err
		}
	}
	return nil
}

func (*pastView) Save(_ context.Context, h backend.Handle, _ []byte) error {
	return fmt.Errorf("upload %s: %w", h.Path(), backend.ErrReadOnly)
}

func (*pastView) Remove(_ context.Context, h backend.Handle) error {
	return fmt.Errorf("delete %s: %w", h.Path(), backend.ErrReadOnly)
}
