package state

import (
	"bytes"
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func anAlertDelivery() AlertDelivery {
	return AlertDelivery{
		Code: "share.deleted", Subject: "photos", Level: "critical", Text: "photos is gone.", Hints: []string{"btrmesh status"},
		Raised: noon, Resolved: noon, Pending: []string{"mail"}, Told: []string{"ntfy"},
	}
}

// Release eca60df decodes every key of the appliance's kind as an Appliance when it checks the store.
func TestAlertDelivery_DecodesAsEmptyAppliance(t *testing.T) {
	s := memory(t)
	value, err := s.encode(anAlertDelivery())
	if err != nil {
		t.Fatal(err)
	}
	var got Appliance
	if err := s.decode(value, &got); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(Appliance{}, got); diff != "" {
		t.Error(diff)
	}
}

func TestAlertDelivery_IsNotMirrored(t *testing.T) {
	s := memory(t)
	update(t, s, func(tx *Tx) error { return tx.PutAppliance(anAppliance()) })
	before, err := s.Backup(nil)
	if err != nil {
		t.Fatal(err)
	}
	update(t, s, func(tx *Tx) error { return tx.PutAlertDelivery(anAlertDelivery()) })
	after, err := s.Backup(nil)
	if err != nil || !bytes.Equal(before, after) {
		t.Errorf("the backup changed: %v", err)
	}
}

func TestDeleteCorruptAlertDeliveries_KeepsTheOthers(t *testing.T) {
	s := memory(t)
	update(t, s, func(tx *Tx) error { return tx.PutAlertDelivery(anAlertDelivery()) })
	set(t, s, keyOf(kindAppliance, alertID("task.late", "vm")), []byte{valueVersion, 0xa1, 0x18, 101, 7}) // {101: 7}
	if _, err := s.Check(); !errors.As(err, new(*CorruptError)) {
		t.Errorf("Check = %v, want a corrupt entry", err)
	}
	update(t, s, (*Tx).DeleteCorruptAlertDeliveries)
	if diff := cmp.Diff([]AlertDelivery{anAlertDelivery()}, mustRead(t, s, (*Tx).AlertDeliveries)); diff != "" {
		t.Error(diff)
	}
}
