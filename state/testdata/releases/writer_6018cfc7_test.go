package state

import (
	"os"
	"testing"

	"btrmesh/certs"
)

func TestWrite(*testing.T) {
	s, _, err := Open(fixture("state"), fixture("members"), quiet)
	require(err)
	record, removed := revocation()
	require(s.Update(func(tx *Tx) error {
		putCommon(tx)
		putVersioned(tx)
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

	traffic := filled[Traffic]()
	traffic.Version = TrafficVersion
	traffic.Day = noon
	require(tx.PutTraffic(noted("Traffic", traffic)))

	web := filled[Web]()
	web.Version = WebVersion
	require(tx.ChangeWeb(func(w *Web) { *w = noted("Web", web) }))
}
