package ownersim

import (
	"context"
	"slices"

	"btrmesh/mesh/core/control"
	"btrmesh/vault/recoverykey"
)

func (s *sim) execVault(ctx context.Context, c command) error {
	if c.verb == "vault add" {
		return s.execAddVault(ctx, c)
	}
	v := c.on.vault
	if v == nil || v.name != c.object {
		s.fail("%s has no vault %q", c.on.Name(), c.object)
	}
	switch c.verb {
	case "vault confirm":
		_, err := call(ctx, c.on, control.RouteVaultConfirm, v.name, control.ConfirmVault{Key: v.key})
		v.confirmed = v.confirmed || err == nil
		return err
	case "vault check":
		return s.execCheckVault(ctx, c)
	case "vault prune":
		err := outcome(call(ctx, c.on, control.RouteVaultPrune, v.name, control.PruneVault{}))
		v.listing = "" // it deletes packs after its last change of the index
		return err
	case "vault remove":
		return s.execRemoveVault(ctx, c)
	}
	return s.unknown(c)
}

// execAddVault creates a vault. Without a key file, the owner learns the key from the sheet.
func (s *sim) execAddVault(ctx context.Context, c command) error {
	req := control.AddVault{Name: c.object, Location: c.operand}
	if s.outsider != nil {
		req.Location = s.hostVault(ctx, c.operand)
		req.At = s.outsider.Address()
	}
	if c.keyFile != "" {
		req.Key = recoverykey.New().Text()
	}
	added, err := call(ctx, c.on, control.RouteVaultAdd, "", req)
	if err != nil {
		return err
	}
	if !added.Created || added.Sheet == nil {
		s.fail("vault add gave no sheet for a new vault: %+v", added.Vault)
	}
	c.on.vault = &vault{name: c.object, location: added.Sheet.Location, mountPoint: c.operand, key: req.Key, confirmed: true}
	if req.Key == "" {
		c.on.vault.key = added.Sheet.Key
		c.on.vault.confirmed = false
	}
	return nil
}

// execCheckVault expects no false alarm, and a check that reads everything to miss no damage.
func (s *sim) execCheckVault(ctx context.Context, c command) error {
	v := c.on.vault
	done, err := call(ctx, c.on, control.RouteVaultCheck, v.name, control.CheckVault{ReadData: c.readData})
	if err != nil || done.Checked == nil {
		return outcome(done, err)
	}
	v.listing = ""
	s.observe()
	found := *done.Checked
	if !v.harmed && found.HarmedFiles+found.PutBackSnapshots+found.LostSnapshots > 0 {
		s.fail("a check found harm in a vault that nobody touched: %+v", found)
	}
	damaged := filter(s.inVault(c.on), func(v volume) bool { return v.corrupt })
	if found.ReadAll && done.Error == nil && len(damaged) > 0 {
		s.fail("a check of all data missed the damage of %s", damaged[0])
	}
	s.Tally.add("checked: vault")
	return outcome(done, nil)
}

// execRemoveVault expects the files to stay, and a warning that only the sheet opens them.
func (s *sim) execRemoveVault(ctx context.Context, c command) error {
	done, err := call(ctx, c.on, control.RouteVaultRemove, c.object, control.RemoveVault{})
	if err != nil {
		return err
	}
	c.on.vault.listing = ""
	s.observe()
	if slices.ContainsFunc(s.inVault(c.on), s.trusted) && len(done.Warnings) == 0 {
		s.fail("a vault with snapshots was removed without a warning")
	}
	s.forgetVault(c.on)
	return nil
}

// takeOverVault opens the vault of a lost appliance with its sheet.
func (s *sim) takeOverVault(ctx context.Context, c command) error {
	lost, _ := last(filter(s.nodes, func(n *node) bool { return n.vault != nil && n.vault.location == c.from }))
	v := lost.vault
	req := control.AddVault{Location: c.from, Key: v.key, MustExist: true, TakeOver: true}
	if _, err := call(ctx, c.on, control.RouteVaultAdd, "", req); err != nil {
		return err
	}
	for i, snapshot := range s.disks {
		if snapshot.place == (place{lost, v.pool()}) {
			s.disks[i].on = c.on
			s.disks[i].Replica = snapshot.Replica[:len(snapshot.Replica)-len(lost.Name())] + c.on.Name()
		}
	}
	lost.vault = nil
	c.on.vault = v
	v.confirmed = true
	if c.on.policy == nil {
		c.on.policy = lost.policy
	}
	return nil
}

// inVault returns the snapshots in the vault of an appliance.
func (s *sim) inVault(n *node) volumes {
	return filter(s.disks, func(v volume) bool { return v.on == n && v.isVault() })
}

// forgetVault tells the oracle that the vault of an appliance is out of reach.
func (s *sim) forgetVault(n *node) {
	s.removeDisk(place{n, n.vault.pool()})
	n.vault = nil
}
