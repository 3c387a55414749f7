package sftp

import "time"

// WithQuietLimit lets a test hang up sooner.
func (c Config) WithQuietLimit(limit time.Duration) Config {
	c.quietLimit = limit
	return c
}
