package ondisk

import (
	"testing"

	"btrmesh/btrfs"
	"btrmesh/vault/format"
)

func TestVault_RelationTo(t *testing.T) {
	photos := []btrfs.UUID{{1}}
	labelled := Vault{Dir: "/usb/vault-nas-b", Exterior: Exterior{Label: NewLabel(format.ID{1}, "nas-a", photos)}}
	suspicious := Installation{Name: "nas-b", HasLostPlace: true, IsEmpty: true}
	for name, c := range map[string]struct {
		vault Vault
		here  Installation
		want  Relation
	}{
		"its shares under a new name": {labelled, Installation{Name: "new", Shares: photos}, SameShares},
		"a label outweighs all signs": {labelled, suspicious, Unrelated},
		"a repository of restic":      {Vault{Exterior: Exterior{IsRestics: true}}, suspicious, Unrelated},
		"a directory with its name":   {Vault{Dir: "/usb/vault-nas-a"}, Installation{Name: "nas-a"}, SameName},
		"no label and no sign":        {Vault{Dir: "/usb/vault"}, Installation{Name: "nas-a", Shares: photos}, Unrelated},
	} {
		if got := c.vault.RelationTo(c.here); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}
