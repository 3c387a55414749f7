package main

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"time"

	"btrmesh/cmd/btrmesh/internal/conf"
	"btrmesh/internal/fail"
	"btrmesh/internal/machine/container"
	"btrmesh/mesh/core/control"
)

// urlParseError matches an error of url.Parse inside a quoted log or JSON value, up to the end of that value.
// Such an error can quote the mail password, and the journal may have entries from any version.
var urlParseError = regexp.MustCompile(`parse \\"(?:[^"\\\n]|\\.)*`)

// quotedInLog matches a quoted text inside a value of the log, which is how errors name files. A value may end before the
// closing quote.
var quotedInLog = regexp.MustCompile(`\\"(?:[^"\\\n]|\\\\\\.|\\[^"])*(?:\\")?`)

// readLog returns the recent log of the daemon, without the names of files.
func readLog(ctx context.Context) ([]byte, error) {
	text, err := exec.CommandContext(ctx, "journalctl", "--unit=btrmesh", "--lines=1000", "--no-pager").CombinedOutput()
	return withoutQuotes(text), err
}

func withoutQuotes(log []byte) []byte {
	log = urlParseError.ReplaceAll(log, []byte("parse (left out)")) // first, because it needs its quote
	return quotedInLog.ReplaceAll(log, []byte("(left out)"))
}

// runBundle writes an archive for a bug report. A part that cannot be collected contains the error instead,
// because the bundle is most useful when the daemon does not answer.
func runBundle(s *session) error {
	path := cmp.Or(s.text(flagOutput), "btrmesh-"+time.Now().Format("20060102-150405")+".tar.gz")
	if err := container.CheckPersistent(path); err != nil {
		return fail.NotPersistent("the bundle", path, err)
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	zip := gzip.NewWriter(f)
	archive := tar.NewWriter(zip)
	for _, part := range []struct {
		name string
		make func() ([]byte, error)
	}{
		{"version.json", answerOf(s, control.RouteVersion, control.None{})},
		{"system.txt", exec.CommandContext(s.ctx, "uname", "-a").Output},
		{"config.toml", func() ([]byte, error) { return redactedConfig(s.text(flagConfig)) }},
		{"status.json", answerOf(s, control.RouteStatus, control.StatusRequest{NoFileNames: true})},
		{"doctor.json", answerOf(s, control.RouteDoctor, control.DoctorRequest{})},
		{"history.json", answerOf(s, control.RouteHistory, control.HistoryRequest{Limit: 200})},
		{"events.json", func() ([]byte, error) {
			var all bytes.Buffer
			err := control.Follow(s.ctx, s.client, control.RouteEvents, control.EventsRequest{},
				func(a control.Answer[control.Event]) error {
					_, err := all.Write(append(a.Raw, '\n'))
					return err
				})
			return all.Bytes(), err
		}},
		{"metrics.json", answerOf(s, control.RouteMetrics, control.None{})},
		{"goroutines.json", answerOf(s, control.RouteGoroutines, control.None{})},
		{"log.txt", func() ([]byte, error) { return readLog(s.ctx) }},
	} {
		text, failed := part.make()
		if failed != nil {
			text = fmt.Appendf(text, "\nmissing: %v\n", failed)
		}
		text = urlParseError.ReplaceAll(text, []byte("parse (left out)"))
		err = errors.Join(err, archive.WriteHeader(&tar.Header{
			Name: part.name, Mode: 0o600, Size: int64(len(text)),
			ModTime: time.Now(),
		}))
		if err == nil {
			_, err = archive.Write(text)
		}
	}
	if err := errors.Join(err, archive.Close(), zip.Close(), f.Close()); err != nil {
		return err
	}
	return s.say("✓ wrote %s. Review it before sharing: it names your shares and appliances.", path)
}

func answerOf[Req, Resp any](s *session, r control.Route[Req, Resp], req Req) func() ([]byte, error) {
	return func() ([]byte, error) {
		a, err := call(s, r, req)
		return a.Raw, err
	}
}

// redactedConfig returns the settings of a configuration file without its secrets.
func redactedConfig(path string) ([]byte, error) {
	c, err := conf.Load(path)
	if err != nil {
		return nil, err
	}
	return c.Redacted(), nil
}
