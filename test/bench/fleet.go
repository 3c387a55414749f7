package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/control"
)

// fleet is a mesh of daemons in a network namespace of its own. Each has a pool that it grants to all.
type fleet struct {
	netns   *netns
	volumes []*volume
	members []*appliance // corresponds to volumes
	alive   int          // the members after these were killed
}

// open starts and pairs size daemons. name must be unique among open fleets. Call close even if it fails.
func (f *fleet) open(ctx context.Context, site *workspace, program, name string, size int) (err error) {
	if f.netns, err = newNetns(ctx, "-"+name); err != nil {
		return err
	}
	for i, at := range f.netns.loopbacks(size) {
		if err := f.add(ctx, site, program, fmt.Sprintf("nas%03d", i), at); err != nil {
			return err
		}
	}
	f.alive = size
	for i, a := range f.members[1:] {
		invite, err := control.Call(ctx, f.members[0].client, control.RouteInvite, control.CreateInvite{})
		if err != nil {
			return fmt.Errorf("invite %s: %w", a.name, err)
		}
		_, err = control.Call(ctx, a.client, control.RouteJoin, control.JoinMesh{Code: invite.Value.Code, Address: f.members[0].address})
		if err != nil {
			return fmt.Errorf("join %s: %w", a.name, err)
		}
		if (i+1)%joinBatch == 0 {
			if err := f.awaitCalm(ctx); err != nil {
				return err
			}
		}
	}
	for _, a := range f.members {
		if err := a.awaitMembers(ctx, size); err != nil {
			return err
		}
	}
	return nil
}

func (f *fleet) add(ctx context.Context, site *workspace, program, name string, at endpoint) error {
	pool, err := site.newVolume("")
	if err != nil {
		return err
	}
	f.volumes = append(f.volumes, pool)
	a, err := site.startAppliance(ctx, name, program, at, pool)
	if err != nil {
		return err
	}
	f.members = append(f.members, a)
	return a.run(ctx, "pool", "allow", poolName, "--all-members")
}

// joinBatch is the number of members that join without a pause. A join on a saturated machine can time out.
const joinBatch = 10

// awaitCalm waits until the daemons use less than one core together.
func (f *fleet) awaitCalm(ctx context.Context) error {
	const window = 200 * time.Millisecond
	var used time.Duration
	return pollEvery(ctx, window, "the daemons are calm", func() (_ bool, err error) {
		last := used
		used, err = f.cpu()
		return last > 0 && used-last < window, err
	})
}

func (a *appliance) awaitMembers(ctx context.Context, size int) error {
	return pollEvery(ctx, 200*time.Millisecond, a.name+" sees all members", func() (bool, error) {
		list, err := control.Call(ctx, a.client, control.RouteAppliances, control.AppliancesRequest{})
		online := 0
		for _, m := range list.Value {
			if m.State == control.Online {
				online++
			}
		}
		return online == size, err
	})
}

func (f *fleet) close(ctx context.Context) (err error) {
	for _, a := range f.members {
		a.kill() // a shutdown of all would take seconds each
	}
	for _, a := range f.members {
		err = errors.Join(err, a.stop())
	}
	for _, pool := range f.volumes {
		err = errors.Join(err, pool.close())
	}
	if f.netns != nil {
		err = errors.Join(err, f.netns.close(ctx))
	}
	return err
}

// addShares creates shares with one file of the given size each on a member.
func (f *fleet) addShares(member, count, fileBytes int) error {
	content := make([]byte, fileBytes)
	for i := range count {
		if err := btrfs.CreateSubvolume(f.volumes[member].root, numberedShare(i)); err != nil {
			return err
		}
		rand.Read(content)
		if err := os.WriteFile(filepath.Join(f.members[member].pool, numberedShare(i), "file"), content, 0o600); err != nil {
			return err
		}
	}
	return nil
}

// trustNext lets the policies of a member choose among those that follow it in a ring.
func (f *fleet) trustNext(ctx context.Context, member int) error {
	const most = 15 // spread over the ring, so that some are left after -dead
	a, size := f.members[member], len(f.members)
	var manifest []byte
	for i := 1; i < size; i += (size + most - 1) / most {
		manifest = fmt.Appendf(manifest, "[[appliance]]\nname = %q\ntrusted = true\n", f.members[(member+i)%size].name)
	}
	path := filepath.Join(a.config.Dir, "trust.toml")
	if err := os.WriteFile(path, manifest, 0o600); err != nil {
		return err
	}
	return a.run(ctx, "apply", path)
}

// awaitCopies waits until the pools of the living members hold so many replicas of a source. It reads the
// pools, because a query would cost the daemons CPU time.
func (f *fleet) awaitCopies(ctx context.Context, source *appliance, want int) error {
	return pollEvery(ctx, 50*time.Millisecond, source.name+" has its copies", func() (bool, error) {
		found := 0
		for _, a := range f.members[:f.alive] {
			links, err := filepath.Glob(filepath.Join(a.pool, btrfs.DirName, "replicas", source.name, "*", "latest"))
			if err != nil {
				return false, err
			}
			found += len(links)
		}
		return found >= want, nil
	})
}

// cpu returns the CPU time of the living daemons.
func (f *fleet) cpu() (sum time.Duration, err error) {
	for _, a := range f.members[:f.alive] {
		used, err := cpuClock(a.pid())
		if err != nil {
			return 0, fmt.Errorf("CPU time of %s: %w", a.name, err)
		}
		sum += used
	}
	return sum, nil
}

// pollEvery is like waitFor, for conditions that take minutes or are costly to test.
func pollEvery(ctx context.Context, interval time.Duration, what string, done func() (bool, error)) error {
	return waitFor(ctx, 10*time.Minute, what, func() (bool, error) {
		if ok, err := done(); ok || err != nil {
			return ok, err
		}
		return false, pause(ctx, interval)
	})
}
