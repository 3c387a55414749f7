package catalog

import (
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/stream/wire"
)

func TestFollowPin(t *testing.T) {
	const day, never = 24 * time.Hour, 0
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	disk, newDisk := btrfs.UUID{1}, btrfs.UUID{2}
	ending := func(in time.Duration) model.Pin {
		pin := model.Pin{Kind: model.PinSource, Pool: disk}
		if in != never {
			pin.Until = now.Add(in)
		}
		return pin
	}
	lasting := func(d time.Duration) *wire.Pin { return &wire.Pin{Seconds: uint32(d / time.Second)} }
	complete := wire.Pins{Pool: disk, Complete: true}
	for name, c := range map[string]struct {
		present model.Pin
		wanted  *wire.Pin
		stated  wire.Pins
		want    model.Pin
	}{
		"no pin":               {model.Pin{}, nil, complete, model.Pin{}},
		"new":                  {model.Pin{}, lasting(day), complete, ending(day)},
		"extended":             {ending(day), lasting(never), complete, ending(never)},
		"repeated":             {ending(30 * day), lasting(30*day - time.Second), complete, ending(30 * day)},
		"removed":              {ending(never), nil, complete, ending(7 * day)},
		"removed earlier":      {ending(2 * day), nil, complete, ending(2 * day)},
		"shortened":            {ending(never), lasting(time.Second), complete, ending(7 * day)},
		"shortened a little":   {ending(90 * day), lasting(30 * day), complete, ending(30 * day)},
		"release 1.3.0":        {ending(never), nil, wire.Pins{}, ending(never)},
		"incomplete statement": {ending(never), nil, wire.Pins{Pool: disk}, ending(never)},
		"new disk":             {ending(never), nil, wire.Pins{Pool: newDisk, Complete: true}, ending(never)},
	} {
		got := followPin(c.present, c.wanted, c.stated, now)
		if got.Kind != c.want.Kind || !got.Until.Equal(c.want.Until) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
		if again := followPin(got, c.wanted, c.stated, now.Add(time.Second)); again != got {
			t.Errorf("%s: the next run changes the pin from %+v to %+v", name, got, again)
		}
	}
}
