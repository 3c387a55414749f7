package main

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
)

// buildRelease builds the btrmesh of a commit into dir and returns its path.
func buildRelease(ctx context.Context, dir, commit string) (string, error) {
	root, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}").Output()
	if err != nil {
		return "", fmt.Errorf("find the module: %w", err)
	}
	unpack := filepath.Join(strings.TrimSpace(string(root)), "test", "unpack-release")
	if err := runTool(ctx, unpack, dir, commit); err != nil {
		return "", err
	}
	source := filepath.Join(dir, commit)
	program := filepath.Join(source, "btrmesh")
	return program, runTool(ctx, "go", "-C", source, "build", "-o", program, "./cmd/btrmesh")
}
