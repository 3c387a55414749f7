package demo

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/quantity"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

// addedFile is the file that the demo adds to the share, deletes and restores.
const addedFile = "added-by-the-demo.txt"

// nestedName is the subvolume that the demo creates inside the share.
const nestedName = "nested-by-the-demo"

// step is one part of the demo.
type step struct {
	title  string
	play   func(context.Context)
	proves string // for the summary; empty if it checks nothing that is worth repeating
}

func (d *demo) steps() []step {
	compare := func(ctx context.Context) { d.compare(ctx, d.appliances[0], d.appliances[1:]...) }
	return []step{
		{title: "Start three appliances, each with its own pool and daemon", play: d.introduce},
		{title: "Pair nas-b and nas-c with nas-a, as appliances of one owner", play: d.pair},
		{title: "From nas-a, protect all shares of all three with two copies", play: d.protect},
		{title: "Compare the copies with the share, file by file", play: compare},
		{title: "Change the share", play: d.change},
		{title: "Replicate the changes now, ahead of the schedule", play: d.update},
		{"Compare again", compare, "Two appliances have exact copies of the share, before and after a change."},
		{"Delete a file, list its versions and restore it", d.restoreFile, "One command brought a deleted file back."},
		{"Ransomware encrypts the share, and the damage is replicated", d.attack, "Both copies raised an alarm about ransomware."},
		{"Roll back to before the attack", d.rollBack, "Two commands on nas-a undid the attack and ended its alarms everywhere."},
		{title: "nas-a fails. Fail over to nas-b, and write to the share and its nested subvolume", play: d.failOver},
		{
			"nas-a returns with an unreplicated change. Fail back to it", d.failBack,
			"nas-b stood in for nas-a, and the work that was done there came back.",
		},
		{title: "Show the status", play: func(ctx context.Context) { d.command(ctx, d.appliances[0], "status") }},
		{title: "Add an encrypted vault in a plain directory, as on a USB disk", play: d.addVault},
		{
			"Every appliance is lost. A new one recovers from the vault", d.recoverFromVault,
			"A new appliance recovered every file from only the vault and its key.",
		},
	}
}

// summarise lists what the steps have shown. All of them have passed.
func (d *demo) summarise(steps []step) {
	d.say("")
	d.paint(cyan, "Summary")
	for _, s := range steps {
		if s.proves != "" {
			d.say("✓ %s", s.proves)
		}
	}
	d.paint(green, "All runs ok, all %d digests equal, total time %s.", d.compared, quantity.Duration(time.Since(d.began)))
}

// runSteps runs all steps. Unless Once is set, it then keeps the daemons running until ctx is done.
func (d *demo) runSteps(ctx context.Context) error {
	steps := d.steps()
	for i, s := range steps {
		d.say("")
		d.paint(cyan, "%d. %s", i+1, s.title)
		s.play(ctx)
		if d.err != nil {
			return d.err
		}
	}
	d.summarise(steps)
	if !d.Once {
		d.restartMesh(ctx)
		if d.err != nil {
			return d.err
		}
		d.waitForUser(ctx)
	}
	if d.Keep == "" {
		d.say("Stopping and removing %s.", d.dir)
	} else {
		d.say("Stopping. Images and logs are kept in %s. To inspect an image: sudo mount -o loop %s /mnt", d.dir,
			d.appliances[1].image())
	}
	return nil
}

// introduce waits for the daemons and prints their addresses.
func (d *demo) introduce(ctx context.Context) {
	for _, a := range d.appliances {
		d.check(a.ready(ctx))
		d.say("%s  udp %s  pool %s in %s  socket %s", a.name, a.address, poolName, a.image(), a.socket())
	}
}

// pair joins each target to nas-a with an invite. The first invite prints the owner's passphrase.
func (d *demo) pair(ctx context.Context) {
	for i, target := range d.appliances[1:] {
		invite := d.command(ctx, d.appliances[0], "pair invite --mine --no-wait")
		if i == 0 {
			d.savePassphrase(invite)
		}
		_, rest, _ := strings.Cut(invite, hint.PairJoin.String())
		arguments, _, _ := strings.Cut(rest, "\n")
		d.commandAsOwner(ctx, target, "pair join "+arguments)
	}
}

// protect adds a policy and waits for the first copies.
func (d *demo) protect(ctx context.Context) {
	d.commandAsOwner(ctx, d.appliances[0], "protect --copies 2 --every 1m --on all --yes")
	d.update(ctx)
}

// update brings both replicas up to date and shows what was recorded.
func (d *demo) update(ctx context.Context) {
	source := d.appliances[0]
	d.command(ctx, source, "sync")
	for _, target := range d.appliances[1:] {
		sent, err := control.Call(ctx, source.client, control.RouteTaskHistory, control.HistoryRequest{Task: shareName + "-" + target.name})
		d.check(err)
		request := control.HistoryRequest{Replica: shareName + "@" + source.name}
		received, err := control.Call(ctx, target.client, control.RouteReceiveHistory, request)
		d.check(err)
		run, err := newestOK(sent.Value, received.Value)
		d.check(err)
		d.say("both sides recorded: %s run %d, %s, %s in %s, %s over the network, %s", run.Task, run.Number, run.Kind,
			d.Units.Size(run.StreamBytes), say.Lasting(run.TookSeconds), d.Units.Size(run.DataBytes+run.MetaOutBytes), run.Result)
	}
}

// newestOK returns the newest run that sent data and checks that both sides recorded it as ok. Any failed run
// is an error, even if a later one succeeded. Both histories are sorted newest first.
func newestOK(sent, received []control.Run) (control.Run, error) {
	for _, r := range sent {
		if r.Result.Final() && r.Result != control.ResultOK && r.Result != control.ResultUnchanged {
			return r, fmt.Errorf("run %d of %s is recorded as %s: %s", r.Number, r.Task, r.Result, r.Reason)
		}
	}
	ok := func(r control.Run) bool { return r.Result == control.ResultOK }
	here, there := slices.IndexFunc(sent, ok), slices.IndexFunc(received, ok)
	if here < 0 || there < 0 || sent[here].Number != received[there].Number {
		return control.Run{}, errors.New("the newest run that sent something is not recorded as ok on both sides")
	}
	return sent[here], nil
}

// compare reads the share of an appliance and the newest replicas of it, and fails if one
// differs. Nothing else writes to the share.
func (d *demo) compare(ctx context.Context, from *appliance, targets ...*appliance) {
	want := d.digest(ctx, "share   "+shareName+" on "+from.name, from.share(), "")
	for _, target := range targets {
		whole := d.readReplica(ctx, target, shareName)
		d.check(whole.graft(nestedName, d.readReplica(ctx, target, shareName+"/"+nestedName)))
		d.digestTree(ctx, "replica "+shareName+"@"+from.name+" on "+target.name, whole, want)
	}
}

// readReplica lists the newest copy of one subvolume.
func (d *demo) readReplica(ctx context.Context, on *appliance, share string) tree {
	dir, err := on.replica(ctx, share)
	d.check(err)
	return d.read(ctx, dir)
}

func (d *demo) read(ctx context.Context, dir string) tree {
	if d.err != nil {
		return tree{}
	}
	t, err := readTree(ctx, dir, 0)
	d.check(err)
	return t
}

// digest prints and returns the digest of dir. If want is not empty, a mismatch fails the demo.
func (d *demo) digest(ctx context.Context, name, dir, want string) string {
	return d.digestTree(ctx, name, d.read(ctx, dir), want)
}

func (d *demo) digestTree(ctx context.Context, name string, t tree, want string) string {
	if d.err != nil {
		return ""
	}
	got, err := t.digest(ctx)
	d.check(err)
	line := fmt.Sprintf("%-31s  %s  %9s  sha256 %s", name, quantity.Count(int64(len(t.files)), "path"),
		d.Units.Size(t.bytes), got)
	switch want {
	case "":
		d.say("%s", line)
	case got:
		d.paint(green, "%s  equal", line)
		d.compared++
	default:
		d.paint(red, "%s  DIFFERENT", line)
		d.check(fmt.Errorf("%s differs from the share", name))
	}
	return got
}

// change adds, edits, renames and deletes one file each.
func (d *demo) change(ctx context.Context) {
	share := d.appliances[0].share()
	t, err := readTree(ctx, share, 0)
	d.check(err)
	var files []string
	for _, f := range t.files {
		if f.info.Mode().IsRegular() {
			files = append(files, f.path)
		}
	}
	d.write(share, addedFile, "This file was not there when the first copy was made.\n")
	if n := len(files); n >= 3 {
		edited, renamed, deleted := files[0], filepath.Join(share, files[n/2]), files[n-1]
		d.say("edit    %s", edited)
		d.say("delete  %s", deleted)
		d.say("rename  %[1]s -> %[1]s.renamed", files[n/2])
		f, err := os.OpenFile(filepath.Join(share, edited), os.O_WRONLY|os.O_APPEND, 0)
		if err == nil {
			_, err = f.WriteString("This line was not there when the first copy was made.\n")
			err = errors.Join(err, f.Close())
		}
		d.check(errors.Join(err, os.Remove(filepath.Join(share, deleted)), os.Rename(renamed, renamed+".renamed")))
	}
}

// restoreFile deletes a file, restores it, and checks its content.
func (d *demo) restoreFile(ctx context.Context) {
	source := d.appliances[0]
	file := filepath.Join(source.share(), addedFile)
	want, err := os.ReadFile(file)
	d.check(err)
	d.say("delete  %s", addedFile)
	d.check(os.Remove(file))
	d.command(ctx, source, "file versions "+shareName+"/"+addedFile)
	d.command(ctx, source, "restore "+shareName+"/"+addedFile)
	got, err := os.ReadFile(file)
	if err == nil && !bytes.Equal(got, want) {
		err = fmt.Errorf("the restored %s differs from the original", addedFile)
	}
	d.check(err)
	d.paint(green, "%s is back, with the same %s.", addedFile, quantity.Count(int64(len(got)), "byte"))
}

func (d *demo) write(share, name, text string) {
	d.say("add     %s", name)
	d.check(os.WriteFile(filepath.Join(share, name), []byte(text), 0o644))
}

// waitForUser suggests commands to try and waits until ctx is done.
func (d *demo) waitForUser(ctx context.Context) {
	a, b := d.appliances[0], d.appliances[1]
	_, err := control.Call(ctx, a.client, control.RouteWebListen, control.SetWebListen{Listen: "127.0.0.1:0"})
	link, linkErr := control.Call(ctx, a.client, control.RouteWebLink, control.None{})
	if err := cmp.Or(err, linkErr); err != nil {
		d.say("The web UI of %s is unavailable: %v", a.name, err)
	} else {
		d.say("Web UI of %s (link valid for one minute): %s", a.name, link.Value.URL)
		d.say("    another link: sudo btrmesh web url --socket %s", a.socket())
	}
	d.say("The daemons are still running. Try from another terminal:")
	d.say("    sudo btrmesh status --socket %s", a.socket())
	d.say("    sudo btrmesh replica list --on %s --socket %s", b.name, a.socket())
	d.say("    sudo tail -f %s", a.log())
	d.say("Changes to the share reach its replica within a minute:")
	d.say("    share    %s", a.share())
	if dir, err := b.replica(ctx, shareName); err == nil {
		d.say("    replica  %s", dir)
	}
	afterwards := "removes everything"
	if d.Keep != "" {
		afterwards = "unmounts the pools"
	}
	d.say("Ctrl-C stops the daemons and %s.", afterwards)
	<-ctx.Done()
}

// command prints a command with a prompt and runs it on an appliance. It returns the output of pair commands.
func (d *demo) command(ctx context.Context, on *appliance, line string) string {
	return d.commandOf(ctx, on, strings.Fields(line)...)
}

// commandOf is like command for arguments that may contain spaces.
func (d *demo) commandOf(ctx context.Context, on *appliance, words ...string) string {
	d.paint(faint, "%s$ btrmesh %s", on.name, strings.Join(words, " "))
	if d.err != nil {
		return ""
	}
	var output bytes.Buffer
	out := d.Out
	if words[0] == "pair" { // other commands need the real terminal to show progress
		out = io.MultiWriter(d.Out, &output)
	}
	if err := on.run(ctx, out, words...); err != nil {
		d.err = fmt.Errorf("%s on %s: %w", strings.Join(words[:min(2, len(words))], " "), on.name, err)
	}
	return output.String()
}

// check keeps the first error.
func (d *demo) check(err error) { d.err = cmp.Or(d.err, err) }

// Colours, as SGR parameters.
const (
	red   = "31"
	green = "32"
	cyan  = "36"
	faint = "2"
)

func (d *demo) say(format string, args ...any) { d.paint("", format, args...) }

// paint prints a line in a colour, unless something went wrong before.
func (d *demo) paint(sgr, format string, args ...any) {
	if d.err != nil {
		return
	}
	text := shell.Plain(fmt.Sprintf(format, args...))
	if sgr != "" {
		text = d.Paint(sgr, text)
	}
	_, d.err = fmt.Fprintln(d.Out, text)
}
