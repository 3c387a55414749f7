package certs

import (
	"crypto/ed25519"
	"encoding/hex"
	"errors"
	"strings"
	"testing"
)

func TestNormalPassphrase_AsPeopleTypeOrSaveIt(t *testing.T) {
	const shown = "yo-yo acid tusk oven rerun zesty"
	for typed, isSame := range map[string]bool{
		"    yo-yo acid tusk oven rerun zesty\n":              true,
		"\ufeffyo-yo acid tusk oven rerun zesty\r\n":          true,
		"Yo-yo acid tusk oven rerun zesty.":                   true,
		"YO-YO ACID TUSK OVEN RERUN ZESTY":                    true,
		"yoyoacidtuskovenrerunzesty":                          true,
		"yo-yo-acid-tusk-oven-rerun-zesty":                    true,
		"“yo–yo\u00a0acid\ttusk  oven re\u00adrun zesty”":     true,
		"1. yo-yo\n2. acid\n3. tusk\n4. oven\n5. rerun zesty": true,
		"yo-yo acid tusk oven rerun":                          false,
		"acid yo-yo tusk oven rerun zesty":                    false,
		"yo-yo acid tusk oven rerun zesti":                    false,
		"":                                                    false,
	} {
		if got := NormalPassphrase(typed); (got == NormalPassphrase(shown)) != isSame {
			t.Errorf("%q counts as %q", typed, got)
		}
	}
}

func TestOwnership_Unlock(t *testing.T) {
	passphrase, key, err := NewOwnerKey()
	if err != nil {
		t.Fatal(err)
	}
	if len(strings.Fields(passphrase)) != passphraseWords {
		t.Errorf("the passphrase is %q", passphrase)
	}
	record := NewOwnership(key)
	if got, err := record.Unlock(strings.ToUpper(passphrase)); err != nil || got.ID() != key.ID() {
		t.Errorf("its passphrase does not unlock the key: %v", err)
	}
	for name, o := range map[string]Ownership{"no owner": {}, "a former key": record.Succeed(key, testOwnerKey(t, 1))} {
		if _, err := o.Unlock(passphrase); !errors.Is(err, ErrNotOwner) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestOwnerKey_Golden pins the derivation and the signed messages of version 1. A change would lock out every owner.
func TestOwnerKey_Golden(t *testing.T) {
	key, err := deriveOwnerKey("yo-yo acid tusk oven rerun zesty", [16]byte{1, 15: 2})
	if err != nil {
		t.Fatal(err)
	}
	record := NewOwnership(key).Endorse(key, ID{3})
	successor := record.Succeed(key, testOwnerKey(t, 4)).current()
	for _, tt := range []struct {
		name string
		got  []byte
		want string
	}{
		{"key", record.Keys[0].Key[:], "0b155f1cba3f8c0f8023d0385082cac58d96f1532e8dc4b3156dd224486152ee"},
		{"endorsement", record.Endorsements[0].Signature[:32], "7ec0bf2aae67313b6d5eefef47bdeac3013454371f6dd3307c826a334f09f405"},
		{"successor", successor.Signature[:32], "f5bad2e46ccd214ba68fe838bc0f3351c80abd1de40abe10f08049a332d3ec27"},
	} {
		if got := hex.EncodeToString(tt.got); got != tt.want {
			t.Errorf("%s is %s, want %s", tt.name, got, tt.want)
		}
	}
}

// testOwnerKey returns a key without the cost of a derivation.
func testOwnerKey(t *testing.T, n byte) *OwnerKey {
	t.Helper()
	seed := [ed25519.SeedSize]byte{n}
	identity, err := newIdentity(ed25519.NewKeyFromSeed(seed[:]))
	if err != nil {
		t.Fatal(err)
	}
	return &OwnerKey{identity: identity, salt: [16]byte{n}}
}
