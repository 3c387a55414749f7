// Package container has the rules for running in btrmesh's container image, whose root file system is discarded at
// every upgrade. Elsewhere they change nothing.
//
// The image declares itself through [Variable]. The usual signs of a container would also match LXC and
// systemd-nspawn, which keep their root file system and run systemd.
package container

import (
	"os"

	"btrmesh/internal/shell"
)

// Variable is the environment variable that holds the name of the container. The image sets it.
const Variable = "BTRMESH_CONTAINER"

// IsInside reports whether this process runs in the image.
func IsInside() bool { return name() != "" }

// IsOwnRoot reports whether a mount point is the root of the container. That says nothing about the host's system, because
// an engine may keep its layers on any disk.
func IsOwnRoot(mountPoint string) bool { return mountPoint == "/" && IsInside() }

// Manage returns the command of the host that applies verb, such as "stop", to the container.
func Manage(verb string) string { return "sudo " + engine() + " " + verb + " " + shell.Quote(name()) }

func name() string { return os.Getenv(Variable) }

// engine returns the program that manages the container on the host.
func engine() string {
	if os.Getenv("container") == "podman" { // Docker sets no variable
		return "podman"
	}
	return "docker"
}
