// Command image writes the container image to standard output, in the format that "docker load" and "podman load" read.
// It needs no engine or registry, and takes only the given binary from this machine, so its output is reproducible.
//
//	image -arch amd64 -version 1.2.3 -time 2026-12-27T08:00:00Z BINARY
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"time"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "image:", err)
		os.Exit(1) //nolint:forbidigo // this is package main
	}
}

func run() error {
	var img image
	flag.StringVar(&img.arch, "arch", "", "architecture of the binary")
	flag.StringVar(&img.version, "version", "", "release number")
	flag.TextVar(&img.created, "time", time.Time{}, "time of the image and its files")
	flag.Parse()
	if flag.NFlag() != 3 || flag.NArg() != 1 {
		return errors.New("usage: image -arch ARCH -version VERSION -time TIME BINARY")
	}
	binary, err := os.ReadFile(flag.Arg(0))
	if err != nil {
		return err
	}
	return img.write(os.Stdout, binary)
}
