package control

import (
	"bytes"
	"cmp"
	"encoding/json"
)

// GrantLimit names one limit of a grant.
type GrantLimit string

// The limits of a grant.
const (
	GrantQuota   GrantLimit = "quota"
	GrantShares  GrantLimit = "shares"
	GrantMinKeep GrantLimit = "min_keep"
	GrantGuard   GrantLimit = "guard"
)

// DefaultGuardPercent is the threshold of the mass-change guard unless a grant sets another.
const DefaultGuardPercent = 30

// AllowPool asks to let an appliance write into a local pool. If the appliance
// already has a grant, limits that are not given keep their values.
type AllowPool struct {
	Pool           string   `json:"-" query:"pool"`
	Appliance      string   `json:"appliance"`
	QuotaBytes     int64    `json:"quota_bytes,omitempty"`
	Shares         []string `json:"shares,omitempty"` // replaces the list of allowed shares
	MinKeepSeconds int64    `json:"min_keep_seconds,omitempty"`
	Dry

	AddShares []string     `json:"add_shares,omitempty"` // extends the list of allowed shares, if there is one
	Clear     []GrantLimit `json:"clear,omitempty"`      // limits to remove

	GuardPercent int64 `json:"guard_percent,omitempty"` // threshold of the mass-change guard, 1 to 100

	AllMembers bool `json:"all_members,omitempty"` // instead of Appliance: present and future members, with limits for each
}

// UnmarshalJSON decodes a request. An explicit 0 or empty list clears a limit.
func (r *AllowPool) UnmarshalJSON(data []byte) error {
	type fields AllowPool
	d := json.NewDecoder(bytes.NewReader(data))
	d.DisallowUnknownFields()
	var given struct {
		Quota   *int64 `json:"quota_bytes"`
		MinKeep *int64 `json:"min_keep_seconds"`
		Guard   *int64 `json:"guard_percent"`
	}
	if err := cmp.Or(d.Decode((*fields)(r)), json.Unmarshal(data, &given)); err != nil {
		return err
	}
	if given.Quota != nil && r.QuotaBytes == 0 {
		r.Clear = append(r.Clear, GrantQuota)
	}
	if given.MinKeep != nil && r.MinKeepSeconds == 0 {
		r.Clear = append(r.Clear, GrantMinKeep)
	}
	if given.Guard != nil && r.GuardPercent == 0 {
		r.Clear = append(r.Clear, GrantGuard)
	}
	if r.Shares != nil && len(r.Shares) == 0 {
		r.Clear = append(r.Clear, GrantShares)
	}
	return nil
}
