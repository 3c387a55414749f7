package state

import (
	"os"
	"strings"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/state/task"
)

func TestWrite(*testing.T) {
	s, _, err := Open(fixture("state"), fixture("members"), quiet)
	require(err)
	record, removed := revocation()
	require(s.Update(func(tx *Tx) error {
		putCommon(tx)
		putVersioned(tx)
		putLongIgnore(tx)
		putHandedOver(tx)
		require(tx.PutPolicy(noted("Policy", filled[Policy]())))
		require(tx.PutReport(noted("Report", filled[Report]())))
		require(tx.PutRuling(noted("Ruling", Ruling{About: record.Hash, Ruling: certs.Vouched, At: noon})))
		return tx.PutRuling(noted("Kept", Ruling{About: removed, Ruling: certs.Kept, At: noon}))
	}))
	backup, err := s.Backup([]byte("identity"))
	require(err)
	require(os.WriteFile(fixture("backup"), backup, 0o644))
	require(s.Close())
}

// putVersioned stores the values that have a format version of their own.
func putVersioned(tx *Tx) {
	channel := filled[AlertChannel]()
	channel.Version = AlertChannelVersion
	require(tx.PutAlertChannel(noted("AlertChannel", channel)))

	delivery := filled[AlertDelivery]()
	delivery.Version = AlertDeliveryVersion
	require(tx.PutAlertDelivery(noted("AlertDelivery", delivery)))

	gateways := filled[Gateways]()
	gateways.Version = GatewaysVersion
	require(tx.PutGateways(noted("Gateways", gateways)))

	guest := filled[Guest]()
	guest.Version = GuestVersion
	require(tx.PutGuest(noted("Guest", guest)))

	share := filled[Share]()
	share.Version = ShareVersion
	require(tx.PutShare(noted("Share", share)))

	space := filled[SpaceHistory]()
	space.Version = SpaceHistoryVersion
	require(tx.PutSpaceHistory(noted("SpaceHistory", space)))

	overrides := Overrides{ByTask: map[string][]string{"Task.Name": {"keep"}}}
	overrides.Version = OverridesVersion
	require(tx.PutOverrides(noted("Overrides", overrides)))

	traffic := filled[Traffic]()
	traffic.Version = TrafficVersion
	traffic.Day = noon
	require(tx.PutTraffic(noted("Traffic", traffic)))

	web := filled[Web]()
	web.Version = WebVersion
	require(tx.ChangeWeb(func(w *Web) { *w = noted("Web", web) }))
}

// putLongIgnore stores a list of patterns that is packed.
func putLongIgnore(tx *Tx) {
	policy := Policy{Name: "long"}
	policy.Settings.Ignore = strings.Repeat("a", 5000)
	require(tx.PutPolicy(noted("Policy", policy)))
}

// putHandedOver stores a share whose task repeats its record.
func putHandedOver(tx *Tx) {
	id, subvolume := btrfs.UUID{1}, btrfs.UUID{2}
	require(tx.PutShare(noted("Share", Share{
		Version: ShareVersion, ID: id, Subvolume: subvolume, Former: []btrfs.UUID{id}, Name: "photos", Role: "handed_over",
		Handover: Handover{Root: subvolume, Began: noon}, Routine: 7, OnFormerDisk: true,
	})))
	require(tx.PutTask(noted("Task", Task{
		Name: "photos", Share: "photos", ShareUUID: subvolume, Target: certs.ID{3}, Phase: task.HandedOver,
		Former: [8]btrfs.UUID{id}, Handover: subvolume, HandedOver: noon,
	})))
}
