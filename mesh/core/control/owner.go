package control

import (
	"cmp"
	"slices"
	"strings"

	"btrmesh/internal/problem"
)

// Owner describes the ownership of an appliance.
type Owner struct {
	Appliance   string `json:"appliance"`
	Owned       bool   `json:"owned"`
	Key         string `json:"key,omitempty"`          // short ID of the owner's key, which changes with the passphrase
	ReceiveInto string `json:"receive_into,omitempty"` // the pool that the owner's other appliances may write into
	// Others are the owner's other appliances, and Foreign the remaining members.
	Others  []string `json:"other_appliances,omitempty"`
	Foreign []string `json:"foreign,omitempty"`

	// Passphrase is set only in the response that generates it.
	Passphrase string `json:"passphrase,omitempty"`
	Unchanged  bool   `json:"unchanged,omitempty"`

	// Replaced lists the appliances on which a claim has put this one in the place of its lost predecessor.
	Replaced []Part[Replacement] `json:"others,omitempty"`
}

// ClaimOwner gives an appliance to an owner. Without Passphrase, it generates one if the mesh has no owner yet.
// ReceiveInto defaults to the pool that was chosen before, or else to the only one.
type ClaimOwner struct {
	Passphrase  string `json:"passphrase,omitempty"`
	ReceiveInto string `json:"receive_into,omitempty"`
	QuotaBytes  int64  `json:"quota_bytes,omitempty"`
}

// ResetOwner gives one appliance a new passphrase, without the present one.
type ResetOwner struct {
	ReceiveInto string `json:"receive_into,omitempty"`
	QuotaBytes  int64  `json:"quota_bytes,omitempty"`
}

// PassphraseChange is sent twice: with the new passphrase before it applies, and with Done once it does.
type PassphraseChange struct {
	Passphrase string       `json:"passphrase"`
	Done       bool         `json:"done"`
	Others     []Part[None] `json:"others,omitempty"` // one with an error gets the change when it meets another appliance
}

// Part is what a request has done on another appliance of the owner. It has either a result or an error.
type Part[T any] struct {
	Appliance string         `json:"appliance"`
	Result    *T             `json:"result,omitempty"`
	Error     *problem.Error `json:"error,omitempty"`
}

// IsSkipped reports whether the request lacked the passphrase, and so was meant for one appliance.
func (p Part[T]) IsSkipped() bool {
	return p.Error != nil && p.Error.Code == problem.CodePassphraseNeeded
}

// Unfinished returns the error of a request that has failed on some appliances, or nil.
func Unfinished[T any](parts []Part[T]) error {
	var names []string
	var first *problem.Error
	for _, p := range parts {
		if p.Error != nil && !p.IsSkipped() {
			names = append(names, p.Appliance)
			first = cmp.Or(first, p.Error)
		}
	}
	if first == nil {
		return nil
	}
	e := problem.Errorf(first.Code, "this is not finished on %s. Repeat it to complete it.", strings.Join(slices.Compact(names), ", "))
	return e.Hint(first.Hints...)
}
