//go:build root

package drills

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// This file decides which hints to test, and when.

// newsTime is how long a warning may be out of date. The manual allows 30 seconds for news to reach all appliances.
const newsTime = 35 * time.Second

// auditStep tests the hints that the owner can see after a command.
func (d *drill) auditStep(r result) {
	typed := hint{args: r.args}
	if isSchedule := typed.is("sync") || typed.is("task run"); !isSchedule {
		clear(d.audited)
	}
	printed := slices.Concat(
		adviceIn(r.appliance.name, strings.Split(r.stdout, "\n"), false),
		adviceIn(r.appliance.name, strings.Split(r.stderr, "\n"), !r.ok()))
	for _, a := range printed {
		if err := d.audit(a, d.sharesNamedBy(r)); err != nil {
			d.fail(hintsAreSafe, "%v\nThe hint is from %s", err, r)
		}
	}
	d.auditStatus()
}

// auditChangedEquipment tests the hints that the owner sees after an appliance or a disk has come or gone.
func (d *drill) auditChangedEquipment() {
	if !slices.Equal(d.auditedWith, d.equipment()) {
		d.auditStatus()
	}
}

// auditStatus tests the hints in the status of every running appliance.
func (d *drill) auditStatus() {
	d.auditedWith = d.equipment()
	for _, a := range d.running() {
		if d.found[hintsAreSafe] != "" {
			return // each further step would wait for the same hint
		}
		var err error
		passes := func() bool {
			err = cmp.Or(d.auditCauses(a), d.auditButtons(a))
			return err == nil
		}
		if !eventually(min(newsTime, *patience), passes) {
			d.fail(hintsAreSafe, "%v", err)
		}
	}
}

func (d *drill) auditCauses(on *appliance) error {
	for _, c := range on.status().Causes {
		isWarning := c.Level != "note"
		found := adviceIn(on.name, c.Hints, isWarning)
		if isWarning && len(found) == 0 {
			d.note("audit: %s on %s has no btrmesh command in %q", c.Code, on.name, c.Hints)
		}
		for _, a := range found {
			if err := d.audit(a, c.Shares); err != nil {
				return fmt.Errorf("%w\nThe hint is from %s on %s: %s %q", err, c.Code, on.name, c.Text, c.Hints)
			}
		}
	}
	return nil
}

// audit tests a hint about some shares, unless it has passed since the last command and with the same equipment.
func (d *drill) audit(a advice, concerned []string) error {
	key := fmt.Sprint(a.hint, a.rank, concerned, d.equipment())
	if d.audited[key] {
		return nil
	}
	touched, err := d.probe(a)
	if err != nil {
		return err
	}
	if err := d.checkScope(a.hint, touched, concerned); err != nil {
		d.fail(hintsAreSafe, "%v", err) // old news may make a hint useless, but never harmful
	}
	d.audited[key] = true
	return nil
}

// equipment lists the running appliances, and each disk with its mount point.
func (d *drill) equipment() []string {
	var names []string
	for _, a := range d.running() {
		names = append(names, a.name)
	}
	for _, k := range d.disks {
		names = append(names, k.image, k.dir)
	}
	return names
}
