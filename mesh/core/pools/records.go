package pools

import (
	"errors"

	"btrmesh/btrfs"
)

// recorder extends [Shares] with the storage of package catalog.
type recorder interface {
	RecordNames() ([]string, error)
	ReadRecord(name string) ([]byte, error)
	WriteRecord(name string, content []byte, durable bool) error
	RemoveRecord(name string, durable bool) error
	RemoveMeta(name string) error
}

var _ recorder = (*btrfs.Pool)(nil)

// RecordNames calls [btrfs.Pool.RecordNames].
func (p *Pool) RecordNames() ([]string, error) {
	r, ok := p.direct().Shares.(recorder)
	if !ok {
		return nil, errors.ErrUnsupported
	}
	return Read(p, func() ([]string, error) { return r.RecordNames() })
}

// ReadRecord calls [btrfs.Pool.ReadRecord].
func (p *Pool) ReadRecord(name string) ([]byte, error) {
	r, ok := p.direct().Shares.(recorder)
	if !ok {
		return nil, errors.ErrUnsupported
	}
	return Read(p, func() ([]byte, error) { return r.ReadRecord(name) })
}

// WriteRecord calls [btrfs.Pool.WriteRecord].
func (p *Pool) WriteRecord(name string, content []byte, durable bool) error {
	r, ok := p.direct().Shares.(recorder)
	if !ok {
		return errors.ErrUnsupported
	}
	return r.WriteRecord(name, content, durable)
}

// RemoveRecord calls [btrfs.Pool.RemoveRecord].
func (p *Pool) RemoveRecord(name string, durable bool) error {
	r, ok := p.direct().Shares.(recorder)
	if !ok {
		return errors.ErrUnsupported
	}
	return r.RemoveRecord(name, durable)
}

// RemoveMeta calls [btrfs.Pool.RemoveMeta].
func (p *Pool) RemoveMeta(name string) error {
	r, ok := p.direct().Shares.(recorder)
	if !ok {
		return errors.ErrUnsupported
	}
	return r.RemoveMeta(name)
}
