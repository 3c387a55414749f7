package main

import "btrmesh/mesh/core/control"

func (s *session) measureVault(vault string) (control.Answer[control.VaultSpace], error) {
	return measure(s, control.RouteSpaceVault, control.MeasureVault{Vault: vault, Share: s.arg(0)},
		func(v control.VaultSpace) (string, bool) {
			return "Measuring vault " + vault + ": " + s.Units.Size(v.MeasuredBytes) + " so far", v.Measured
		})
}

// showVault measures a vault and prints its use.
func (s *session) showVault(vault string) error {
	a, err := s.measureVault(vault)
	if err != nil {
		return err
	}
	if s.json || !s.out.terminal {
		return s.list(a.Head, a.Raw, s.vaultUses(a.Value), "It has no copies.")
	}
	return s.show(s.vaultSpace(a.Value))
}

// vaultSpace formats a vault for a terminal.
func (s *session) vaultSpace(v control.VaultSpace) string {
	heading := s.spaceHeading(v.PoolSpace)
	if len(v.Uses) == 0 {
		return plain(heading)
	}
	text := plain(heading) + s.vaultUses(v).text(s.out, !s.has(flagNoHeader))
	if v.Measured {
		text += plain(s.Size("  The index and the deleted data that awaits a prune use %s.", &v.OtherBytes))
	}
	return text + s.deletions(v.PoolSpace)
}

func (s *session) vaultUses(v control.VaultSpace) *table {
	titles := []string{"NAME", ">SNAPSHOTS", ">USED"}
	if !v.Measured {
		return newTable(titles, v.Uses, func(u control.SpaceUse) row {
			return row{false, []cell{textCell(u.Name), intCell(u.Snapshots), textCell(s.Estimate(u.UsedBytes))}}
		})
	}
	return newTable(append(titles, ">NEWEST FILES", ">HISTORY"), v.Uses, func(u control.SpaceUse) row {
		newest := u.NewestBytes()
		return row{false, []cell{textCell(u.Name), intCell(u.Snapshots), s.bytes(&u.UsedBytes), s.bytes(&newest), s.bytes(new(u.UsedBytes - newest))}}
	})
}
