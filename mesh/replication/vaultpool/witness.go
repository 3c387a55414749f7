package vaultpool

import (
	"cmp"
	"context"

	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

// witness is storage that reports the packs that it refuses to return. The repository notices only missing and altered ones.
// It also tells a refused change from an outage, which would keep readers from the vault.
type witness struct {
	backend.Backend
	vault *Vault
}

func (w witness) Load(ctx context.Context, h backend.Handle, offset int64, buf []byte) error {
	err := w.Backend.Load(ctx, h, offset, buf)
	if h.Kind != backend.Pack || !isOutage(err) || ctx.Err() != nil {
		return err
	}
	if pack, invalid := format.ParseID(h.Name); invalid == nil {
		w.vault.opened().Suspect(pack)
	}
	return err
}

func (w witness) Save(ctx context.Context, h backend.Handle, content []byte) error {
	return w.noteSave(ctx, h.Kind, w.Backend.Save(ctx, h, content))
}

func (w witness) Remove(ctx context.Context, h backend.Handle) error {
	return backend.ExplainChange(ctx, w.Backend, w.Backend.Remove(ctx, h))
}

// noteSave explains the result of a write, and records it for WriteProblem.
func (w witness) noteSave(ctx context.Context, kind backend.Kind, err error) error {
	err = backend.ExplainChange(ctx, w.Backend, err)
	switch {
	case ctx.Err() != nil:
	case kind == backend.Lock:
		w.vault.changeStatus(func(s *Status) { s.lockSaveErr = err })
	default:
		w.vault.changeStatus(func(s *Status) { s.dataSaveErr = err })
	}
	return err
}

// diskWitness is a witness that remains a backend.Disk.
type diskWitness struct {
	backend.Disk
	witness witness
}

func (d diskWitness) Load(ctx context.Context, h backend.Handle, offset int64, buf []byte) error {
	return d.witness.Load(ctx, h, offset, buf)
}

func (d diskWitness) Save(ctx context.Context, h backend.Handle, content []byte) error {
	return d.witness.Save(ctx, h, content)
}

func (d diskWitness) Remove(ctx context.Context, h backend.Handle) error {
	return d.witness.Remove(ctx, h)
}

func (d diskWitness) Reserve(ctx context.Context, size int64) error {
	if err := d.Disk.Reserve(ctx, size); err != nil { // a success may have written nothing
		return d.witness.noteSave(ctx, backend.Pack, err)
	}
	return nil
}

func (d diskWitness) Release(ctx context.Context) error {
	return backend.ExplainChange(ctx, d.Disk, d.Disk.Release(ctx))
}

func (d diskWitness) Sweep(ctx context.Context) error {
	return backend.ExplainChange(ctx, d.Disk, d.Disk.Sweep(ctx))
}

// witnessed returns storage for the repository of v.
func (v *Vault) witnessed(storage backend.Backend) backend.Backend {
	if disk, isDisk := storage.(backend.Disk); isDisk {
		return diskWitness{disk, witness{storage, v}}
	}
	return witness{storage, v}
}

// WriteProblem returns why the last attempt to write to the vault has failed, as an error for users, or nil. It does no I/O.
func (v *Vault) WriteProblem() error {
	status := v.Status()
	return v.explain(cmp.Or(status.lockSaveErr, status.dataSaveErr))
}
