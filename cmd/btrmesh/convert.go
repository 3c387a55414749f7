package main

import (
	"fmt"
	"path/filepath"
	"strings"

	"btrmesh/internal/hint"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

func runShareConvert(s *session) error {
	req := control.ConvertFolder{Path: s.arg(0), Dry: s.dry}
	if first, _, _ := strings.Cut(req.Path, "/"); first == "." || first == ".." {
		if err := s.refuseRelative(req.Path); err != nil {
			return err
		}
		absolute, err := filepath.Abs(req.Path)
		if err != nil {
			return fmt.Errorf("locate %s: %w", req.Path, err)
		}
		req.Path = absolute
	}
	return ask(s, control.RouteShareConvert, req, func(c control.Conversion) []string {
		result, details := say.Converted(c)
		if c.Unchanged {
			return []string{result}
		}
		if !c.HasTask {
			details = append(details, hint.Protect.For(c.Path).Intro("To protect it").String())
		}
		return append([]string{"✓ " + result}, details...)
	})
}
