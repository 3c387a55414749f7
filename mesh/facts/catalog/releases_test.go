package catalog

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func decoded[T any](t *testing.T, text []byte) (value T) {
	t.Helper()
	if err := json.Unmarshal(text, &value); err != nil {
		t.Fatal(err)
	}
	return value
}

// Each fixture is the attribute user.btrmesh.record.0 of a file that a daemon of the release wrote in .btrmesh/records:
// after a restart, a rename and a pin, and during a rollback to a snapshot that leaves files out. Those of e39943f6
// are from after an alarm, and after the rollbacks of a folder and of its share.
func TestRecord_KeepsReleasedFields(t *testing.T) {
	fixtures, err := filepath.Glob("testdata/releases/*/*.json")
	if err != nil || len(fixtures) == 0 {
		t.Fatalf("no fixtures: %v", err)
	}
	for _, name := range fixtures {
		released, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		r := decoded[record](t, released)
		r.Version = r.version()
		rewritten, err := json.Marshal(r)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(decoded[any](t, released), decoded[any](t, rewritten)); diff != "" || r.isEmpty() {
			t.Errorf("%s is dropped or changed (-released +rewritten):\n%s", name, diff)
		}
	}
}
