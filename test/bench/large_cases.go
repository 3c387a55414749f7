package main

import (
	"context"
	"fmt"
	"net/url"
	"path/filepath"
	"strconv"
	"strings"

	"btrmesh/mesh/core/control"
)

// largeCase measures related jobs and checks their results. It starts and ends with current copies in both places.
type largeCase struct {
	name     string
	measure  func(*largeRig, context.Context) error
	isLinear bool // its time grows with the share, so it runs only once
}

func largeCases() []largeCase {
	return []largeCase{
		{name: "sync", measure: (*largeRig).syncChanges},
		{name: "diff", measure: (*largeRig).diff},
		{name: "form", measure: (*largeRig).rollbackForm},
		{name: "rollback", measure: (*largeRig).rollback, isLinear: true},
		{name: "restore", measure: (*largeRig).restore},
		{name: "page", measure: (*largeRig).sharePage},
		{name: "move", measure: (*largeRig).moveAndReturn, isLinear: true},
	}
}

func (c largeCase) samples(runs int) int {
	if c.isLinear {
		return 1
	}
	return runs
}

// firstCopies protects the share in both places. Later runs start only on request.
func (r *largeRig) firstCopies(ctx context.Context) error {
	if err := r.from.run(ctx, "vault", "add", ownVault, r.vaultDir(), "--key-file", r.keyFile()); err != nil {
		return err
	}
	for _, place := range r.places() {
		err := r.measure(ctx, "first copy to "+place.kind, func() error {
			if err := r.from.run(ctx, "protect", shareName, "--to", place.name, "--every", "24h"); err != nil {
				return err
			}
			return r.from.run(ctx, "sync", "--to", place.name)
		})
		if err != nil {
			return err
		}
	}
	return r.checkCopies(ctx)
}

type largePlace struct{ name, kind string }

func (r *largeRig) places() []largePlace {
	return []largePlace{{r.to.name, "a pool"}, {ownVault, "a vault"}}
}

// change writes a new version of the changed files.
func (r *largeRig) change(share string) error {
	r.version++
	return r.files.rewrite(share, r.version)
}

func (r *largeRig) syncChanges(ctx context.Context) error {
	if err := r.change(r.share()); err != nil {
		return err
	}
	for _, place := range r.places() {
		if err := r.command(ctx, "sync to "+place.kind, r.from, "sync", "--to", place.name); err != nil {
			return err
		}
	}
	return r.checkCopies(ctx)
}

func (r *largeRig) diff(ctx context.Context) error {
	if err := r.change(r.share()); err != nil {
		return err
	}
	err := r.measure(ctx, "snapshot diff SHARE latest", func() error {
		out, err := r.from.output(ctx, "snapshot", "diff", shareName, "latest")
		if err != nil {
			return err
		}
		return r.files.checkListed(string(out))
	})
	if err != nil {
		return err
	}
	return r.from.run(ctx, "sync")
}

func (r *largeRig) restore(ctx context.Context) error {
	if err := r.files.remove(r.share()); err != nil {
		return err
	}
	if err := r.command(ctx, "restore SHARE --since", r.from, "restore", r.share(), "--since", "yesterday"); err != nil {
		return err
	}
	if err := r.files.check(r.share(), r.version); err != nil {
		return err
	}
	return r.chooseOtherFiles(ctx)
}

// chooseOtherFiles follows a case that has recreated the changed files. Their new inodes are adjacent, which would save
// later jobs most of their reads.
func (r *largeRig) chooseOtherFiles(ctx context.Context) error {
	r.files.round++
	if err := r.change(r.share()); err != nil {
		return err
	}
	return r.from.run(ctx, "sync")
}

// page measures a view of the share's page.
func (r *largeRig) page(ctx context.Context, job string, query url.Values, check func(page string) error) error {
	session, err := r.from.logIn(ctx)
	if err != nil {
		return err
	}
	return r.measure(ctx, job, func() error {
		page, err := session.get(ctx, "/shares/"+poolName+":"+shareName+"?"+query.Encode())
		if err != nil {
			return err
		}
		return check(page)
	})
}

func containing(text string) func(page string) error {
	return func(page string) error {
		if !strings.Contains(page, text) {
			return fmt.Errorf("the page lacks %q:\n%s", text, page)
		}
		return nil
	}
}

func (r *largeRig) sharePage(ctx context.Context) error {
	if err := r.change(r.share()); err != nil {
		return err
	}
	if err := r.page(ctx, "page: Changed since", url.Values{"changed": {"yes"}}, r.files.checkListed); err != nil {
		return err
	}
	if err := r.page(ctx, "page: the share", nil, containing("path=d00")); err != nil {
		return err
	}
	// The top of the larger share has more rows. This folder has as many in both.
	if err := r.page(ctx, "page: a folder", url.Values{"path": {"d00"}}, containing("path=d00%2")); err != nil {
		return err
	}
	if err := r.files.remove(r.share()); err != nil {
		return err
	}
	if err := r.page(ctx, "page: Deleted", url.Values{"deleted": {"yes"}}, r.files.checkListed); err != nil {
		return err
	}
	if err := r.change(r.share()); err != nil {
		return err
	}
	return r.chooseOtherFiles(ctx)
}

// copyMistake changes the files and copies them to both places. It returns the name of the snapshot before that.
func (r *largeRig) copyMistake(ctx context.Context) (string, error) {
	good, err := r.newestReplica()
	if err != nil {
		return "", err
	}
	if err := r.change(r.share()); err != nil {
		return "", err
	}
	return filepath.Base(filepath.Dir(good)), r.from.run(ctx, "sync")
}

func (r *largeRig) rollbackForm(ctx context.Context) error {
	good, err := r.copyMistake(ctx)
	if err != nil {
		return err
	}
	query := url.Values{"do": {"rollback"}, "shares": {poolName + ":" + shareName}, "state": {"time"}, "to": {good}}
	return r.page(ctx, "page: the rollback form", query, containing(fmt.Sprintf("0 brought back, %d replaced and 0 removed", changedFiles)))
}

func (r *largeRig) rollback(ctx context.Context) error {
	good, err := r.copyMistake(ctx)
	if err != nil {
		return err
	}
	if err := r.setService(ctx, false); err != nil { // the rollback would start the next runs itself
		return err
	}
	if err := r.command(ctx, "rollback", r.from, "rollback", shareName, "--to", good, "--yes"); err != nil {
		return err
	}
	r.version--
	if err := r.files.check(r.share(), r.version); err != nil {
		return err
	}
	err = r.measure(ctx, "the next sync, to both places", func() error {
		if err := r.setService(ctx, true); err != nil {
			return err
		}
		return r.from.run(ctx, "sync")
	})
	if err != nil {
		return err
	}
	return r.checkCopies(ctx)
}

func (r *largeRig) setService(ctx context.Context, on bool) error {
	_, err := control.Call(ctx, r.from.client, control.RouteService, control.SetService{On: on})
	return err
}

// moveAndReturn moves the share to the target and back, each time with changes that are not copied yet.
func (r *largeRig) moveAndReturn(ctx context.Context) error {
	if err := r.move(ctx, r.from, r.to, "failover"); err != nil {
		return err
	}
	return r.move(ctx, r.to, r.from, "failback")
}

func (r *largeRig) move(ctx context.Context, from, to *appliance, takeOver string) error {
	if err := r.change(filepath.Join(from.pool, shareName)); err != nil {
		return err
	}
	if err := r.command(ctx, "handover before "+takeOver, from, "handover", "--all", "--to", to.name); err != nil {
		return err
	}
	if err := r.command(ctx, takeOver, to, takeOver, "--all", "--from", from.name, "--yes"); err != nil {
		return err
	}
	return r.files.check(filepath.Join(to.pool, shareName), r.version)
}

// nested varies the number of subvolumes in a share, and changes one file beside them.
func (g *growth) nested(ctx context.Context) error {
	files := fileSet{count: 1}
	err := g.each(func(r *rig) error {
		subvolumes := []string{filepath.Join(r.from.pool, shareName)}
		for i := range r.size {
			subvolumes = append(subvolumes, filepath.Join(subvolumes[0], "part"+strconv.Itoa(i)))
		}
		for _, path := range subvolumes {
			if err := runTool(ctx, "btrfs", "subvolume", "create", path); err != nil {
				return err
			}
			if err := files.create(ctx, path); err != nil {
				return err
			}
		}
		if err := r.from.run(ctx, "protect", shareName, "--to", r.to.name, "--every", "24h"); err != nil {
			return err
		}
		return r.from.run(ctx, "sync")
	})
	if err != nil {
		return err
	}
	const file numberedFile = 0
	version := 0
	return g.compare("sync of one changed file", g.manySamples(), func(r *rig) (cpuTimes, error) {
		version++
		if err := file.write(filepath.Join(r.from.pool, shareName), version); err != nil {
			return cpuTimes{}, err
		}
		used, err := r.cost(ctx, func() error { return r.from.run(ctx, "sync") })
		if err != nil {
			return cpuTimes{}, err
		}
		replica, err := r.newestReplica()
		if err != nil {
			return cpuTimes{}, err
		}
		return used, file.check(filepath.Join(replica, file.path()), version)
	})
}
