package state

import (
	"crypto/sha256"
	"errors"
	"path/filepath"
	"slices"
	"testing"

	"github.com/fxamacker/cbor/v2"

	"btrmesh/certs"
)

func TestBackup_Restore(t *testing.T) {
	above, fresh := t.TempDir(), t.TempDir()
	s := populatedStore(t, above)
	defer closed(t, s)
	key := content(t, filepath.Join(above, "identity.key"))
	for _, identity := range [][]byte{nil, key} {
		file, err := s.Backup(identity)
		if err != nil {
			t.Fatal(err)
		}
		b, err := ReadBackup(file)
		if err != nil || b.Appliance.Name != "nas-a" || string(b.Identity) != string(identity) || b.Holds != (Restored{1, 1, 1}) {
			t.Fatalf("%+v, %v", b, err)
		}
		if err := b.Restore(filepath.Join(fresh, "members")); err != nil {
			t.Fatal(err)
		}
	}
	restored, _ := openWithMirror(t, fresh)
	defer closed(t, restored)
	wantRestored(t, restored)
}

func TestReadBackup_RejectsInvalidFile(t *testing.T) {
	c, err := newCodec()
	if err != nil {
		t.Fatal(err)
	}
	noAppliance, err := c.pack(nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range [][]byte{nil, []byte("btrmesh members 1\n"), noAppliance} {
		if _, err := ReadBackup(file); err == nil {
			t.Errorf("%q was accepted", file)
		}
	}
}

// An older mirror holds raw membership records. Unknown entries from a newer release are skipped.
func TestMirror_OlderAndNewerFormats(t *testing.T) {
	identity, err := certs.CreateIdentity(filepath.Join(t.TempDir(), "key"))
	if err != nil {
		t.Fatal(err)
	}
	genesis, err := identity.Genesis("nas-a", noon)
	if err != nil {
		t.Fatal(err)
	}
	above := t.TempDir()
	body, err := cbor.Marshal([][]byte{genesis.Bytes(), []byte("of a newer one")})
	if err != nil {
		t.Fatal(err)
	}
	sum := sha256.Sum256(body)
	write(t, filepath.Join(above, "members"), slices.Concat([]byte("btrmesh members 1\n"), sum[:], body))
	s, m := openWithMirror(t, above)
	defer closed(t, s)
	if m.Restored.Records != 1 {
		t.Errorf("restored %+v", m.Restored)
	}
}

func TestCheck_NamesCorruptValue(t *testing.T) {
	s := memory(t)
	set(t, s, keyOf(kindTask, []byte("photos")), []byte{valueVersion, 0xff})
	_, err := s.Check()
	if corrupt, ok := errors.AsType[*CorruptError](err); !ok || corrupt.Key != keyName(keyOf(kindTask, []byte("photos"))) {
		t.Errorf("got %v", err)
	}
}
