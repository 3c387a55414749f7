package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// btrbkConfig makes btrbk skip unchanged shares, as btrmesh does. Its arguments are the source pool, and the
// address and pool of the target.
const btrbkConfig = `timestamp_format long
snapshot_create onchange
snapshot_preserve_min latest
target_preserve_min all
ssh_cipher_spec ` + cipher + `
volume %s
  snapshot_dir snapshots
  target ssh://%s%s
  subvolume share*
`

// prepareBtrbk returns a function that configures btrbk to send over ssh. With shared, all its ssh commands use
// one connection, which is its usual tuning.
func (r *round) prepareBtrbk(shared bool) func(context.Context, *roundTool) error {
	return func(ctx context.Context, tool *roundTool) error {
		source, target := tool.source.pool.Path(), tool.target.pool.Path()
		dir, err := os.MkdirTemp(r.workspace.dir, "btrbk")
		if err != nil {
			return err
		}
		options := r.ssh.options()
		tool.name = "btrbk"
		if shared {
			tool.name += ", one ssh connection"
			sockets, err := os.MkdirTemp("", "ssh") // a path in the workspace can be too long for a socket
			if err != nil {
				return err
			}
			r.cleanup = append(r.cleanup, func() error { return os.RemoveAll(sockets) })
			options = append(options, "-o", "ControlPath="+filepath.Join(sockets, "c"))
		}
		ssh, err := findTool("ssh")
		if err != nil {
			return err
		}
		if shared {
			if err := r.shareConnection(ctx, options); err != nil {
				return err
			}
		}
		// btrbk has no setting for ssh options, so it finds this script first.
		script := fmt.Sprintf("#!/bin/sh\nexec %s '%s' \"$@\"\n", ssh, strings.Join(options, "' '"))
		if err := os.WriteFile(filepath.Join(dir, "ssh"), []byte(script), 0o700); err != nil {
			return err
		}
		config := filepath.Join(dir, "btrbk.conf")
		if err := os.WriteFile(config, fmt.Appendf(nil, btrbkConfig, source, r.ssh.address, target), 0o600); err != nil {
			return err
		}
		tool.run = func(ctx context.Context) error {
			return runTool(ctx, "nsenter", "--net=/run/netns/"+r.netns.name, "env", "PATH="+dir+":"+os.Getenv("PATH"),
				"btrbk", "--quiet", "--config", config, "run")
		}
		tool.newest = func(share string) (string, error) { return newestBtrbkCopy(target, share) }
		return os.Mkdir(filepath.Join(source, "snapshots"), 0o700)
	}
}

// shareConnection opens the ssh connection at the control path in options, until the round is closed.
func (r *round) shareConnection(ctx context.Context, options []string) error {
	login := "root@" + r.ssh.address
	master := r.netns.command(ctx, "ssh", slices.Concat(options, []string{"-M", "-N", login})...)
	if err := master.Start(); err != nil {
		return err
	}
	r.cleanup = append(r.cleanup, func() error {
		_ = master.Process.Kill() // it may have exited already
		_ = master.Wait()         // the exit status is irrelevant
		return nil
	})
	return waitFor(ctx, sshPatience, "the shared ssh connection is open", func() (bool, error) {
		return r.netns.command(ctx, "ssh", slices.Concat(options, []string{"-O", "check", login})...).Run() == nil, nil
	})
}

// newestBtrbkCopy returns the last of the subvolumes SHARE.TIME and SHARE.TIME_N in dir.
func newestBtrbkCopy(dir, share string) (string, error) {
	copies, err := filepath.Glob(filepath.Join(dir, share+".*"))
	if err != nil {
		return "", err
	}
	if len(copies) == 0 {
		return "", fmt.Errorf("btrbk made no copy of %s", share)
	}
	return slices.Max(copies), nil
}
