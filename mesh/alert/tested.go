package alert

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"time"

	"btrmesh/state"
)

// listedName returns the name under which Channels lists ch. An added mail channel has one ch per recipient.
func (ch channel) listedName() string { return cmp.Or(ch.added, ch.name) }

// recordTest stores the channels that accepted a test message, and forgets the earlier tests of all others.
func (t *Teller) recordTest(channels []channel, result outcomes, at time.Time) error {
	if t.Store == nil || len(channels) == 0 {
		return nil
	}
	var passed []state.AlertTest
	for _, ch := range channels {
		test := state.AlertTest{Channel: ch.listedName(), At: at}
		failed := slices.ContainsFunc(channels, func(other channel) bool {
			return other.listedName() == test.Channel && result[other.name] != nil
		})
		isListed := slices.ContainsFunc(passed, func(other state.AlertTest) bool { return other.Channel == test.Channel })
		if !failed && !isListed {
			test.Digest = digestOf(channels, test)
			passed = append(passed, test)
		}
	}
	return t.Store.Update(func(tx *state.Tx) error {
		return tx.ChangeAppliance(func(me *state.Appliance) { me.AlertTests = passed })
	})
}

// digestOf identifies the destination of the tested channel without revealing it.
func digestOf(channels []channel, test state.AlertTest) []byte {
	salted := strconv.AppendInt(nil, test.At.Unix(), 10)
	for _, ch := range channels {
		if ch.listedName() == test.Channel {
			salted = fmt.Appendf(salted, "%q", ch.destination)
		}
	}
	sum := sha256.Sum256(salted)
	return sum[:]
}

// testTimes returns the time of the last test by channel, for the channels that passed it and have not changed since.
func (t *Teller) testTimes(channels []channel) (map[string]time.Time, error) {
	times := map[string]time.Time{}
	if t.Store == nil {
		return times, nil
	}
	me, err := state.Read(t.Store, (*state.Tx).Appliance)
	for _, test := range me.AlertTests {
		if bytes.Equal(test.Digest, digestOf(channels, test)) {
			times[test.Channel] = test.At
		}
	}
	return times, err
}

// forgetTest keeps a later channel from inheriting the test of a removed one with the same name.
func forgetTest(tx *state.Tx, name string) error {
	me, err := tx.Appliance()
	if err != nil {
		return err
	}
	i := slices.IndexFunc(me.AlertTests, func(test state.AlertTest) bool { return test.Channel == name })
	if i < 0 {
		return nil
	}
	me.AlertTests = slices.Delete(me.AlertTests, i, i+1)
	return tx.PutAppliance(me)
}
