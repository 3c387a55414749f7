package recovery

import (
	"testing"

	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/facts/shares"
)

func TestVanished_Fate(t *testing.T) {
	for name, c := range map[string]struct {
		share   vanished
		returns bool
		notice  finding.Finding
	}{
		"lost with its disk":    {vanished{isEnabled: true, hasCopy: true}, true, nil},
		"its place is offline":  {vanished{isEnabled: true, wasSent: true}, true, nil},
		"never copied":          {vanished{isEnabled: true}, false, finding.LeftOutUncopied{}},
		"deleted":               {vanished{isEnabled: true, hasCopy: true, wasDeleted: true}, false, finding.LeftOutDeleted{}},
		"deleted and named":     {vanished{isNamed: true, hasCopy: true, wasDeleted: true}, true, nil},
		"handed over and named": {vanished{role: shares.HandedOver, isNamed: true, hasCopy: true}, false, nil},
		"left for good":         {vanished{role: shares.Copy, hasCopy: true}, false, nil},
		"left for a lost NAS":   {vanished{role: shares.Copy, hasCopy: true, hasLostHeir: true}, false, finding.NoLongerCopied{}},
		"paused":                {vanished{hasCopy: true}, true, finding.StaysDisabled{}},
		"paused without a copy": {vanished{}, false, nil},
		"paused, then deleted":  {vanished{hasCopy: true, wasDeleted: true}, false, finding.NoLongerCopied{}},
		"paused, name in use":   {vanished{hasCopy: true, isBlocked: true}, false, finding.NoLongerCopied{}},
		"excluded":              {vanished{hasCopy: true, isDeselected: true}, false, finding.NoLongerCopied{}},
		"deleted on purpose":    {vanished{role: shares.Deleted, hasCopy: true}, false, nil},
	} {
		if returns, notice := c.share.fate(); returns != c.returns || notice != c.notice {
			t.Errorf("%s: got %t with %T, want %t with %T", name, returns, notice, c.returns, c.notice)
		}
	}
}
