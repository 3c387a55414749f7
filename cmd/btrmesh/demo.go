package main

import (
	"os/signal"
	"syscall"

	"github.com/urfave/cli/v2"

	"btrmesh/cmd/btrmesh/demo"
)

func demoCommand() command {
	return leaf{
		name: "demo", run: runDemo, reach: reachHere,
		flags: []cli.Flag{
			&cli.StringFlag{Name: "from", Usage: "fill the share with a copy of `DIR` (default: up to 256 MiB of /usr/share)"},
			&cli.BoolFlag{Name: "once", Usage: "exit after the last step instead of waiting for Ctrl-C"},
			&cli.StringFlag{Name: "keep", Usage: "keep the images and logs in `DIR`, which must be new or empty"},
		},
		help: commandDoc{
			summary:  "Run a demo with three daemons on temporary btrfs images",
			examples: []string{"sudo btrmesh demo", "sudo btrmesh demo --once --from /usr/share/doc"},
		},
	}.command()
}

// runDemo also handles SIGHUP and SIGPIPE, because being killed by them would leave file systems mounted.
func runDemo(s *session) error {
	ctx, stop := signal.NotifyContext(s.ctx, syscall.SIGHUP, syscall.SIGPIPE)
	defer stop()
	return demo.Run(ctx, demo.Config{
		From: s.text("from"), Keep: s.text("keep"), Once: s.has("once"), Out: s.out.w, Units: s.Units,
		Paint: s.out.paint,
	})
}
