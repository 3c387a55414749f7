package target

import (
	"strings"
	"time"
	"unicode"

	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
)

// pinCopy gives a committed snapshot the pin that the source has announced, if any.
func (r *receiving) pinCopy(got receive.Received) error {
	if !r.begin.Pinned {
		return nil
	}
	words := strings.FieldsFunc(r.begin.PinNote, func(c rune) bool { return !unicode.IsPrint(c) }) // terminals show the note
	pin := model.Pin{Kind: model.PinManual, Note: strings.Join(words, " "), CreatedAt: r.svc.Now()}
	if r.begin.PinSeconds > 0 {
		pin.Until = pin.CreatedAt.Add(time.Duration(r.begin.PinSeconds) * time.Second)
	}
	return r.svc.Catalog.In(r.pool).AddPin(got.UUID, pin)
}
