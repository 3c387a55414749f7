package sftp

import (
	"sync/atomic"
	"time"
)

// maxSpareAge is short, because a router may forget an idle connection without telling either side.
const maxSpareAge = 30 * time.Second

// Spare passes the connection of a closed Client to the next one with the same account, host key and login. A recovery opens
// its vault four times, and each login takes a dozen round trips. The zero value is ready for concurrent use.
type Spare struct {
	held atomic.Pointer[spareConnection]
}

type spareConnection struct {
	*connection
	account Account
	login   Login
	since   time.Time
}

// Close ends the connection that no Client has taken.
func (s *Spare) Close() { s.replace(nil) }

func (s *Spare) replace(next *spareConnection) {
	if former := s.held.Swap(next); former != nil {
		former.close()
	}
}

// put keeps a connection, or closes it if s is nil or an operation could still take effect.
func (s *Spare) put(c *connection, config Config) {
	if s == nil || c.unanswered.Load() > 0 {
		c.close()
		return
	}
	s.replace(&spareConnection{c, config.Location.Account, config.Login, time.Now()})
}

// take returns a connection for config, or nil.
func (s *Spare) take(config Config) *connection {
	if s == nil {
		return nil
	}
	held := s.held.Load()
	if held == nil || !held.serves(config) || !s.held.CompareAndSwap(held, nil) {
		return nil
	}
	return held.connection
}

func (c *spareConnection) serves(config Config) bool {
	isSameServer := c.account == config.Location.Account && c.hostKey.Fingerprint == config.HostKey.Fingerprint
	isSameLogin := c.login.password == config.Login.password && c.login.PublicKey() == config.Login.PublicKey()
	isFresh := c.failure() == nil && time.Since(c.since) < maxSpareAge
	return isSameServer && isSameLogin && isFresh
}
