package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"time"

	"btrmesh/test/support/sftptest"
)

const sftpAddress = "127.0.0.1:2222"

// sftpRig has OpenSSH behind a proxy that delays each packet.
type sftpRig struct {
	*vaultRig
	sshd        *sftptest.Server
	fingerprint string
	keyFile     string
}

// sftpCosts are those of one tool in one run.
type sftpCosts struct{ firstCopy, increment, recovery vaultCost }

// overSFTP gives each tool a new repository in each run.
func overSFTP(ctx context.Context, rig *vaultRig) (err error) {
	r := &sftpRig{vaultRig: rig}
	if err := errors.Join(os.Mkdir(r.path("sshd"), 0o700), os.Mkdir(r.path("home"), 0o700)); err != nil {
		return err
	}
	if r.sshd, err = sftptest.New(r.path("sshd"), r.path("home")); err != nil {
		return err
	}
	defer r.sshd.Close()
	if err := r.serve(ctx); err != nil {
		return err
	}
	var firstCopies, increments, recoveries [2][]vaultCost
	for range r.runs {
		ours, theirs, err := r.runOnce(ctx)
		if err != nil {
			return err
		}
		for tool, costs := range []sftpCosts{ours, theirs} {
			firstCopies[tool] = append(firstCopies[tool], costs.firstCopy)
			increments[tool] = append(increments[tool], costs.increment)
			recoveries[tool] = append(recoveries[tool], costs.recovery)
		}
	}
	report := func(work string, byTool [2][]vaultCost) {
		r.report(work, "btrmesh", byTool[0])
		r.report("", "restic", byTool[1])
	}
	report("SFTP: first copy", firstCopies)
	report("SFTP: increment", increments)
	report("SFTP: recovery", recoveries)
	return nil
}

func (r *sftpRig) serve(ctx context.Context) (err error) {
	if r.fingerprint, err = r.sshd.NewHostKey(ctx, "ed25519"); err != nil {
		return err
	}
	if r.keyFile, err = r.sshd.NewClientKey(); err != nil {
		return err
	}
	listener, err := within(r.netns, func() (net.Listener, error) { return new(net.ListenConfig).Listen(ctx, "tcp", sftpAddress) })
	if err != nil {
		return err
	}
	r.sshd.Serve(ctx, listener)
	return nil
}

func (r *sftpRig) runOnce(ctx context.Context) (ours, theirs sftpCosts, err error) {
	original := r.path("original")
	err = r.withAppliance(ctx, "writer", "127.0.0.4", func(a *appliance, pool *volume) error {
		writer := *r.vaultRig
		writer.owner = a
		writer.source = pool
		share, err := fillAgedShare(ctx, &writer, r.scale)
		if err != nil {
			return err
		}
		if ours, theirs, err = r.copyTwice(ctx, share); err != nil {
			return err
		}
		return runTool(ctx, "cp", "--archive", share.root, original)
	})
	if err != nil {
		return ours, theirs, err
	}
	theirs.recovery, err = r.restore(ctx, func(a *appliance) error {
		return r.runRestic(ctx, ownVault, "restore", "latest", "--path", "/"+shareName, "--target", a.pool)
	})
	if err != nil {
		return ours, theirs, err
	}
	ours.recovery, err = r.restore(ctx, func(a *appliance) error { return a.run(ctx, r.withAccess("recover", "--yes", "--from")...) })
	for _, name := range []string{"original", "cache", "home/" + ownVault, "home/restic"} {
		err = errors.Join(err, os.RemoveAll(r.path(name)))
	}
	return ours, theirs, err
}

// copyTwice measures the first copy of a share and an increment.
func (r *sftpRig) copyTwice(ctx context.Context, share *agedShare) (ours, theirs sftpCosts, err error) {
	if err := share.owner.run(ctx, r.withAccess("vault", "add", "cloud")...); err != nil {
		return ours, theirs, err
	}
	if err := r.runRestic(ctx, "restic", "init"); err != nil {
		return ours, theirs, err
	}
	if err := share.source.pool.SyncFS(); err != nil {
		return ours, theirs, err
	}
	backUp := func() error { return r.runRestic(ctx, "restic", "backup", share.root) }
	if ours.firstCopy, err = r.measure(func() error { return share.protect(ctx, keepEverything) }); err != nil {
		return ours, theirs, err
	}
	if theirs.firstCopy, err = r.measure(backUp); err != nil {
		return ours, theirs, err
	}
	if err := share.change(); err != nil {
		return ours, theirs, err
	}
	if ours.increment, err = r.measure(func() error { return share.owner.run(ctx, "sync") }); err != nil {
		return ours, theirs, err
	}
	theirs.increment, err = r.measure(backUp)
	return ours, theirs, err
}

// restore measures work on a new appliance, and compares the result with the original.
func (r *sftpRig) restore(ctx context.Context, work func(*appliance) error) (cost vaultCost, err error) {
	err = r.withAppliance(ctx, "successor", "127.0.0.3", func(a *appliance, pool *volume) (err error) {
		if cost, err = r.measure(func() error { return errors.Join(work(a), pool.pool.SyncFS()) }); err != nil {
			return err
		}
		return compareFiles(ctx, r.path("original"), a.pool+"/"+shareName)
	})
	return cost, err
}

func (r *sftpRig) withAccess(command ...string) []string {
	return append(command, sftptest.Location(sftpAddress, ownVault),
		"--key-file", r.path("key"), "--ssh-key", r.keyFile, "--host-key", r.fingerprint)
}

func (r *sftpRig) runRestic(ctx context.Context, repository string, args ...string) error {
	_, err := r.resticAt(ctx, sftptest.Location(sftpAddress, repository), slices.Concat(args, []string{sftptest.ResticOption(r.keyFile)})...)
	return err
}

// measure runs work while the server is distant. Like restic, the daemon must first log in.
func (r *sftpRig) measure(work func() error) (vaultCost, error) {
	r.sshd.Disconnect()
	r.sshd.Downloaded.Store(0)
	r.sshd.RoundTrip.Store(int64(requestDelay))
	defer r.sshd.RoundTrip.Store(0)
	began := time.Now()
	if err := work(); err != nil {
		return vaultCost{}, fmt.Errorf("over SFTP: %w", err)
	}
	return vaultCost{took: time.Since(began), downloaded: r.sshd.Downloaded.Load()}, nil
}
