package main

import (
	"io"
	"os"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/fail"
	"btrmesh/internal/ignore"
	"btrmesh/internal/problem"
)

const (
	flagIgnore       listFlag = "ignore"
	flagIgnoreFrom   listFlag = "ignore-from"
	flagRemoveIgnore listFlag = "remove-ignore"
)

// loadIgnoreFiles turns the lines of each --ignore-from into further values of --ignore. It reads each file once, because
// that may be a pipe.
func loadIgnoreFiles(c *cli.Context) error {
	for _, name := range c.StringSlice(flagIgnoreFrom.name()) {
		patterns, err := readIgnoreFile(name, c.App.Reader)
		if err != nil {
			return fail.Unreadable(problem.Usage("cannot use --ignore-from %.200q: %v.", name, err), err)
		}
		if err := c.Set(flagIgnore.name(), string(patterns)); err != nil {
			return err
		}
	}
	return nil
}

func readIgnoreFile(name string, stdin io.Reader) (ignore.Patterns, error) {
	if name == "-" {
		return ignore.ReadFile(stdin)
	}
	file, err := os.Open(name)
	if err != nil {
		return "", err
	}
	defer file.Close() //nolint:errcheck // opened for reading
	return ignore.ReadFile(file)
}
