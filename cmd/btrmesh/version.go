package main

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/urfave/cli/v2"

	"btrmesh/mesh/core/control"
	"btrmesh/stream/wire"
)

// version is the release number, and is declared only here. The packages and the man page take it from the binary.
// A packager can override it through the linker.
var version = "2.0.0"

const (
	// maxVersionLength is the longest version, in bytes, that peers accept in a membership record.
	maxVersionLength = 64
	revisionLength   = 12
)

// buildVersion identifies this build to users and peers, for example "2.0.0+0123456789ab.dirty".
// A build without version control information has only the release number.
func buildVersion() string {
	var settings []debug.BuildSetting
	if info, ok := debug.ReadBuildInfo(); ok {
		settings = info.Settings
	}
	return formatVersion(version, settings)
}

// formatVersion appends the revision as semantic-version build metadata. It shortens the release number if
// the result would exceed maxVersionLength.
func formatVersion(release string, settings []debug.BuildSetting) string {
	separator := "+"
	if strings.Contains(release, "+") {
		separator = "."
	}
	var revision, dirty string
	for _, s := range settings {
		switch {
		case s.Key == "vcs.revision":
			revision = separator + s.Value[:min(len(s.Value), revisionLength)]
		case s.Key == "vcs.modified" && s.Value == "true":
			dirty = ".dirty"
		}
	}
	suffix := revision + dirty
	return release[:min(len(release), maxVersionLength-len(suffix))] + suffix
}

func versionCommand() command {
	return leaf{
		name: "version", local: true, run: runVersion, reach: reachEach, isPublic: always,
		flags: []cli.Flag{flagAll.define("ask every appliance for its version")},
		help: commandDoc{
			summary:  "Show the version",
			examples: []string{"btrmesh version", "btrmesh version --all"},
		},
	}.command()
}

// runVersion contacts the daemon only for --all and --on.
func runVersion(s *session) error {
	if s.has(flagAll) {
		return s.versions()
	}
	if s.given(flagOn) {
		req := control.ApplianceRequest{Appliance: cmp.Or(s.member, s.forwardedTo)}
		return ask(s, control.RouteAppliance, req, func(a control.Appliance) []string {
			return []string{fmt.Sprintf("btrmesh %s, protocol %d", a.Version, a.Protocol)}
		})
	}
	v := control.Version{Version: buildVersion(), Go: runtime.Version(), Protocol: int64(wire.Protocol().Max)}
	return s.printResult("version", v, fmt.Sprintf("btrmesh %s, %s, protocol %d", v.Version, v.Go, v.Protocol))
}

// versions lists the version of every appliance.
func (s *session) versions() error {
	return list(s, control.RouteVersions, control.None{}, "No appliance is known.",
		[]string{"APPLIANCE", "STATE", "VERSION", "PROTOCOL", "AS OF"}, func(v control.ApplianceVersion) row {
			protocol := intCell(v.Protocol)
			switch {
			case v.Protocol == 0:
				protocol = textCell("")
			case v.LeastProtocol != 0 && v.LeastProtocol != v.Protocol:
				protocol = textCell(fmt.Sprintf("%d-%d", v.LeastProtocol, v.Protocol))
			}
			return row{v.Self, []cell{
				textCell(v.Appliance), coloured(v.State, v.State), textCell(v.Version), protocol,
				s.asOf(v.AsOf),
			}}
		})
}
