package control

import "btrmesh/internal/bandwidth"

// Limit returns the bandwidth limit for all transfers with the appliance.
func (a Appliance) Limit() bandwidth.Limit { return limitOf(a.LimitBytesPerSecond, a.LimitHours) }

// Limit returns the bandwidth limit for all transfers with the vault.
func (v Vault) Limit() bandwidth.Limit { return limitOf(v.LimitBytesPerSecond, v.LimitHours) }

// Limit returns the resulting bandwidth limit.
func (c LineChange) Limit() bandwidth.Limit { return limitOf(c.LimitBytesPerSecond, c.LimitHours) }

// Limit returns the requested bandwidth limit.
func (r SetLimit) Limit() bandwidth.Limit { return limitOf(&r.LimitBytesPerSecond, r.LimitHours) }

// Limit returns the requested bandwidth limit.
func (r LimitVault) Limit() bandwidth.Limit { return limitOf(&r.LimitBytesPerSecond, r.LimitHours) }

func limitOf(bytesPerSecond *int64, hours bandwidth.Hours) bandwidth.Limit {
	if bytesPerSecond == nil {
		return bandwidth.Limit{Hours: hours}
	}
	return bandwidth.Limit{BytesPerSecond: *bytesPerSecond, Hours: hours}
}
