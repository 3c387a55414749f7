package btrfs

import (
	"slices"
	"testing"
)

func TestSpace_ProfileNames(t *testing.T) {
	for flags, want := range map[uint64]string{
		chunkData:         "single",
		chunkData | 1<<3:  "raid0",
		chunkData | 1<<4:  "raid1",
		chunkData | 1<<5:  "dup",
		chunkData | 1<<6:  "raid10",
		chunkData | 1<<7:  "raid5",
		chunkData | 1<<8:  "raid6",
		chunkData | 1<<9:  "raid1c3",
		chunkData | 1<<10: "raid1c4",
	} {
		if got := spaceOf([]spaceInfo{{flags: flags}}); got.Profile != want || got.Weak != nil {
			t.Errorf("flags %#x are %+v, want %q", flags, got, want)
		}
	}
}

func TestSpace_SumsMetadataProfiles(t *testing.T) {
	s := spaceOf([]spaceInfo{
		{chunkData | 1<<4, 100, 50},
		{chunkMetadata, 100, 30},
		{chunkMetadata | 1<<5, 10, 20}, // used can exceed total while a chunk is being removed
	})
	if s.Metadata != 70 || s.Data != 50 || s.Profile != "raid1" {
		t.Errorf("space is %+v", s)
	}
}

func TestSpace_ReducedRedundancy(t *testing.T) {
	s := spaceOf([]spaceInfo{
		{chunkData | 1<<4, 100, 50},
		{chunkData, 100, 1},
		{chunkMetadata | 1<<4, 100, 30},
		{chunkMetadata | 1<<6, 100, 30}, // equal redundancy
		{chunkMetadata, 100, 0},         // empty, so not at risk
	})
	if want := []Weak{{"data", "single", "raid1"}}; !slices.Equal(s.Weak, want) || s.Profile != "raid1" {
		t.Errorf("space is %+v, want %v weak", s, want)
	}
}

// The chunks are those of a RAID1 pool after a degraded mount and btrfs replace.
func TestSpace_SystemChunkAfterReplacement(t *testing.T) {
	const raid1 = 1 << 4
	chunks := []spaceInfo{
		{chunkSystem, 32, 1},
		{chunkSystem | raid1, 8, 0},
		{chunkData, 100, 0},
		{chunkData | raid1, 100, 20},
		{chunkMetadata | raid1, 100, 1},
	}
	s := spaceOf(chunks)
	if want := []Weak{{SystemKind, "single", "raid1"}}; !slices.Equal(s.Weak, want) || s.EffectiveProfile() != MixedProfile {
		t.Errorf("space is %+v, want %v weak", s, want)
	}
	chunks[0].used = 0
	if s := spaceOf(chunks); len(s.Weak) > 0 || len(s.Leftovers) != 2 || s.EffectiveProfile() != "raid1" {
		t.Errorf("with empty single chunks, space is %+v", s)
	}
}
