package demo

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
)

// attack damages and renames every file of the share, and waits until both targets have raised the alarm.
func (d *demo) attack(ctx context.Context) {
	source := d.appliances[0]
	const letters = 20 // enough evidence for the guard, whatever else the share has
	for i := range letters {
		name := filepath.Join(source.share(), fmt.Sprintf("letter-%d.txt", i))
		d.check(os.WriteFile(name, bytes.Repeat([]byte("Written before the attack.\n"), 200), 0o644))
	}
	d.command(ctx, source, "sync")
	d.healthy = d.digest(ctx, "share   "+shareName+" on "+source.name, source.share(), "")

	t, err := readTree(ctx, source.share(), 0)
	d.check(err)
	var count int64
	for _, f := range t.files {
		if f.info.Mode().IsRegular() && d.err == nil {
			d.check(encrypt(filepath.Join(source.share(), f.path)))
			count++
		}
	}
	d.paint(red, "%s were encrypted and renamed to *.locked.", quantity.Count(count, "file"))
	d.command(ctx, source, "sync")
	if d.err == nil {
		for _, target := range d.appliances[1:] {
			d.check(target.awaitAlarm(ctx))
		}
	}
}

// encrypt overwrites only the start of a file, as fast ransomware does.
func encrypt(name string) error {
	const maxNameBytes = 255
	f, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	const encryptedBytes = 4096
	_, err = io.CopyN(f, rand.Reader, encryptedBytes)
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	locked := name + ".locked"
	if len(filepath.Base(locked)) > maxNameBytes {
		return nil
	}
	return os.Rename(name, locked)
}

// awaitAlarm waits until a target has reported a mass change. The guard reviews a snapshot after its run.
func (a *appliance) awaitAlarm(ctx context.Context) error {
	ctx, stop := context.WithTimeoutCause(ctx, 5*time.Minute, errors.New("a target raised no alarm"))
	defer stop()
	for ctx.Err() == nil {
		status, err := control.Call(ctx, a.client, control.RouteStatus, control.StatusRequest{})
		if err == nil && slices.ContainsFunc(status.Value.Warnings, isAlarm) {
			return nil
		}
		<-time.After(100 * time.Millisecond)
	}
	return context.Cause(ctx)
}

func isAlarm(c control.Condition) bool { return c.Code == "guard.mass_change" }

// checkNoAlarm fails if a target still reports a mass change.
func (a *appliance) checkNoAlarm(ctx context.Context) error {
	status, err := control.Call(ctx, a.client, control.RouteStatus, control.StatusRequest{})
	if err != nil {
		return err
	}
	if slices.ContainsFunc(status.Value.Warnings, isAlarm) {
		return fmt.Errorf("%s still has an alarm", a.name)
	}
	return nil
}

// rollBack reverses the attack, checks the share and its copies, and ends the alarms.
func (d *demo) rollBack(ctx context.Context) {
	source, targets := d.appliances[0], d.appliances[1:]
	d.command(ctx, source, "rollback "+shareName+" --before-alarm --yes")
	d.digest(ctx, "share   "+shareName+" on "+source.name, source.share(), d.healthy)
	d.update(ctx)
	d.compare(ctx, source, targets...)
	d.commandAsOwner(ctx, source, "acknowledge")
	for _, target := range targets {
		d.check(target.checkNoAlarm(ctx))
	}
}

// failOver stops the daemon of the source, and makes the copy on a target the live share.
func (d *demo) failOver(ctx context.Context) {
	lost, next := d.appliances[0], d.appliances[1]
	d.check(lost.stop())
	d.say("%s is down.", lost.name)
	d.command(ctx, next, "failover --all --from "+lost.name+" --yes")
	d.write(next.share(), "written-on-nas-b.txt", "Written after the failover.\n")
	d.write(next.share(), nestedName+"/written-on-nas-b.txt", "Also written after the failover.\n")
	d.write(lost.share(), "written-on-nas-a.txt", "Nobody has a copy of this yet.\n")
}

// failBack returns the share to its source, in place, and checks it and its copies.
func (d *demo) failBack(ctx context.Context) {
	home, from := d.appliances[0], d.appliances[1]
	home.start(ctx, d.died)
	d.check(home.ready(ctx))
	d.commandAsOwner(ctx, home, "failback "+shareName+" --from "+from.name+" --yes")
	want := d.digest(ctx, "share   "+shareName+" on "+from.name, from.share(), "")
	d.digest(ctx, "share   "+shareName+" on "+home.name, home.share(), want)
	d.command(ctx, home, "sync")
	d.compare(ctx, home, d.appliances[1:]...)
}
