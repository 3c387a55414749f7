package state

import (
	"bytes"
	"encoding/binary"
	"time"
)

// TrafficVersion is the format of the Traffic values that this release writes.
const TrafficVersion = 1

// Traffic holds the totals of the runs that ended on one day in UTC. It outlasts the records of those runs.
// Like a SpaceHistory, it is stored under the appliance's kind and shares no field number with Appliance.
type Traffic struct {
	Version uint32        `cbor:"170,keyasint,omitzero"`
	Day     time.Time     `cbor:"171,keyasint,omitzero"` // midnight
	Hours   []TrafficHour `cbor:"172,keyasint,omitzero"` // only those with a run
}

// TrafficHour holds the totals of one hour. Hours can be regrouped into the days of any time zone.
type TrafficHour struct {
	Hour          uint8 `cbor:"1,keyasint,omitzero"` // 0 to 23
	SentBytes     int64 `cbor:"2,keyasint,omitzero"`
	ReceivedBytes int64 `cbor:"3,keyasint,omitzero"`
	Succeeded     int64 `cbor:"4,keyasint,omitzero"` // runs
	Failed        int64 `cbor:"5,keyasint,omitzero"`
}

// trafficPart follows kindAppliance in the key of a Traffic.
const trafficPart = 0x0c

func trafficPrefix() []byte { return []byte{kindAppliance, trafficPart} }

func trafficKey(day time.Time) []byte {
	return binary.BigEndian.AppendUint64(trafficPrefix(), uint64(max(day.Unix(), 0)))
}

// Traffic returns the totals of a day and reports whether there are any.
func (tx *Tx) Traffic(day time.Time) (Traffic, bool, error) { return get[Traffic](tx, trafficKey(day)) }

// PutTraffic adds or replaces the totals of a day.
func (tx *Tx) PutTraffic(t Traffic) error { return tx.put(t, kindAppliance, trafficKey(t.Day)[1:]) }

// TrimTraffic deletes the oldest totals until at most keep days remain. It spares the day inUse, so that
// the days of a clock that was ahead cannot displace it.
func (tx *Tx) TrimTraffic(keep int, inUse time.Time) error {
	keys := tx.keys(trafficPrefix())
	surplus := len(keys) - keep
	for _, key := range keys {
		if surplus <= 0 {
			break
		}
		if bytes.Equal(key, trafficKey(inUse)) {
			continue
		}
		if err := tx.drop(key); err != nil {
			return err
		}
		surplus--
	}
	return nil
}
