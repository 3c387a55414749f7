package state

import (
	"slices"
	"testing"

	"btrmesh/certs"
)

func TestExcludeDismissedFolders(t *testing.T) {
	s := memory(t)
	other := Alert{Code: "data.uncopied"}
	err := s.Update(func(tx *Tx) error {
		for _, p := range []Policy{{Name: "all", Exclude: []string{"tmp"}}, {Name: "named", Shares: []string{"photos"}}} {
			if err := tx.PutPolicy(p); err != nil {
				return err
			}
		}
		return tx.PutAppliance(Appliance{ID: certs.ID{1}, Name: "nas-a", Dismissed: []Alert{{Code: codePoolFolders, Subject: "tank[1]"}, other}})
	})
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if err := excludeDismissedFolders(s); err != nil {
			t.Fatal(err)
		}
	}
	policies, err := Read(s, (*Tx).Policies)
	if err != nil || !slices.Equal(policies[0].Exclude, []string{"tmp", `tank\[1]:_top`}) || len(policies[1].Exclude) > 0 {
		t.Errorf("the policies are %+v, %v", policies, err)
	}
	if me, err := Read(s, (*Tx).Appliance); err != nil || !slices.Equal(me.Dismissed, []Alert{other}) {
		t.Errorf("the dismissals are %+v, %v", me.Dismissed, err)
	}
}
