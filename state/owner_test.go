package state

import (
	"encoding/hex"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"btrmesh/certs"
)

// TestOwner_Golden pins the stored form of an appliance with an owner.
func TestOwner_Golden(t *testing.T) {
	want := anAppliance()
	want.Predecessor = id(5)
	want.Owner = Owner{
		Record: certs.Ownership{
			Version:      1,
			Keys:         []certs.PublicOwnerKey{{Key: id(6), Salt: uuid(7)}, {Key: id(8), Salt: uuid(9), Signature: [64]byte{10}}},
			Endorsements: []certs.Endorsement{{Appliance: id(2), Signature: [64]byte{11}}},
		},
		Grant: aGrant(), Welcomed: []certs.ID{id(2)}, Left: []certs.ID{id(3)},
	}
	golden, err := os.ReadFile("testdata/owner.hex")
	if err != nil {
		t.Fatal(err)
	}
	written := memory(t)
	update(t, written, func(tx *Tx) error { return tx.PutAppliance(want) })
	value := mustRead(t, written, func(tx *Tx) ([]byte, error) { return tx.value(keyOf(kindAppliance)) })
	if got := hex.EncodeToString(value); got != strings.TrimSpace(string(golden)) {
		t.Fatalf("owner.hex would be:\n%s", got)
	}
	read := memory(t)
	set(t, read, keyOf(kindAppliance), value)
	if diff := cmp.Diff(want, mustRead(t, read, (*Tx).Appliance)); diff != "" {
		t.Error(diff)
	}
}
