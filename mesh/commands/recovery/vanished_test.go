package recovery

import (
	"testing"

	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/facts/shares"
)

func TestVanished_Fate(t *testing.T) {
	for name, c := range map[string]struct {
		share   vanished
		returns bool
		notice  restore.NoticeKind
	}{
		"lost with its disk":    {vanished{isEnabled: true, hasCopy: true}, true, 0},
		"its place is offline":  {vanished{isEnabled: true, wasSent: true}, true, 0},
		"never copied":          {vanished{isEnabled: true}, false, restore.LeftOutUncopied},
		"deleted":               {vanished{isEnabled: true, hasCopy: true, wasDeleted: true}, false, restore.LeftOutDeleted},
		"deleted and named":     {vanished{isNamed: true, hasCopy: true, wasDeleted: true}, true, 0},
		"handed over and named": {vanished{role: shares.HandedOver, isNamed: true, hasCopy: true}, false, 0},
		"left for good":         {vanished{role: shares.Copy, hasCopy: true}, false, 0},
		"left for a lost NAS":   {vanished{role: shares.Copy, hasCopy: true, hasLostHeir: true}, false, restore.NoLongerCopied},
		"paused":                {vanished{hasCopy: true}, true, restore.StaysDisabled},
		"paused without a copy": {vanished{}, false, 0},
		"paused, then deleted":  {vanished{hasCopy: true, wasDeleted: true}, false, restore.NoLongerCopied},
		"paused, name in use":   {vanished{hasCopy: true, isBlocked: true}, false, restore.NoLongerCopied},
		"excluded":              {vanished{hasCopy: true, isDeselected: true}, false, restore.NoLongerCopied},
		"deleted on purpose":    {vanished{role: shares.Deleted, hasCopy: true}, false, 0},
	} {
		if returns, notice := c.share.fate(); returns != c.returns || notice != c.notice {
			t.Errorf("%s: got %t with notice %d, want %t with %d", name, returns, notice, c.returns, c.notice)
		}
	}
}
