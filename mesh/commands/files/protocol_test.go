package files

import (
	"strings"
	"testing"

	"github.com/fxamacker/cbor/v2"
)

func TestDecode_RefusesATimeThatCannotBeShown(t *testing.T) {
	const snapshot, taken = 1, 3
	encoded, err := cbor.Marshal(map[int]map[int]int64{snapshot: {taken: 1 << 40}})
	if err != nil {
		t.Fatal(err)
	}
	if got, err := decode[record](encoded); err == nil || !strings.Contains(err.Error(), "outside the years") {
		t.Errorf("got %+v, %v", got.Snapshot, err)
	}
}
