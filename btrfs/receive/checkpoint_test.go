package receive

import (
	"strings"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/sendstream"
)

func someCheckpoint() Checkpoint {
	return Checkpoint{
		At: sendstream.Position{
			Meta: 3, DataEnd: 4096, File: 7, Bytes: 9000, Fingerprint: sendstream.Fingerprint{1, 2},
		},
		CTransID: 77, Parent: btrfs.UUID{5},
	}
}

func TestParseCheckpoint_RoundTrip(t *testing.T) {
	for _, parent := range []btrfs.UUID{{}, {5}} {
		want := someCheckpoint()
		want.Parent = parent
		want.name = checkpointName(want.At, want.Identity)
		if len(want.name) > maxComponent {
			t.Errorf("%q is too long for a directory entry", want.name)
		}
		if have, ok := parseCheckpoint(want.name); !ok || have != want {
			t.Errorf("%q parsed as %+v, %v", want.name, have, ok)
		}
	}
}

func TestParseCheckpoint_InvalidNames(t *testing.T) {
	c := someCheckpoint()
	good, atStart := checkpointName(c.At, c.Identity), checkpointName(sendstream.Position{}, c.Identity)
	for _, name := range []string{
		"", "ck-", "data", "snapshot.json", good[1:], good + "0", good[:len(good)-1], strings.ToUpper(good), atStart,
		strings.Replace(good, "ck-", "ck_", 1), strings.Replace(good, "-000000000000004d-", "-+00000000000004d-", 1),
		strings.Replace(good, "-000000000000004d-", "-4d-", 1),
		strings.Replace(good, "-000000000000004d-", "--00000000000004d-", 1),
	} {
		if c, ok := parseCheckpoint(name); ok {
			t.Errorf("%q parsed as %+v", name, c)
		}
	}
}

func TestStagingName_BoundedAndUnique(t *testing.T) {
	if name := stagingName(strings.Repeat("A", 128), strings.Repeat("share", 50), btrfs.UUID{1}); len(name) > maxComponent {
		t.Errorf("%q is too long for a directory entry", name)
	}
	if stagingName("7QK4D2M", "a", btrfs.UUID{1}) == stagingName("7QK4D2M", "b", btrfs.UUID{1}) {
		t.Error("two shares have one directory")
	}
}

func FuzzCheckpointName(f *testing.F) {
	c := someCheckpoint()
	f.Add(checkpointName(c.At, c.Identity))
	f.Fuzz(func(t *testing.T, name string) {
		if c, ok := parseCheckpoint(name); ok && checkpointName(c.At, c.Identity) != name {
			t.Fatalf("%q parsed as %+v", name, c)
		}
	})
}
