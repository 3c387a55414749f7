package protect

import (
	"io/fs"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

var lastResort = regexp.MustCompile(`^if it will not return[^:]*?(?:, on (\S+))?: sudo btrmesh ([^#]*?)(?:  #.*)?$`)

// giveUp expects command as the last hint of the warnings with a code, and of their cause. It pastes it, first as a dry
// run, and checks that those warnings end and that every snapshot stays.
func giveUp(m *meshtest.Member, code, command string) {
	m.T.Helper()
	warnings := m.ConditionsOf(code)
	if len(warnings) == 0 {
		m.T.Fatalf("%s has no warning %s, only %+v", m.Name, code, m.Overview().Warnings)
	}
	lists := [][]string{warnings[0].Hints.Strings()}
	for _, cause := range m.Overview().Causes {
		if cause.Code == code {
			lists = append(lists, cause.Hints.Strings())
		}
	}
	on := m
	for _, hints := range lists {
		match := lastResort.FindStringSubmatch(hints[len(hints)-1])
		if match == nil || match[2] != command {
			m.T.Fatalf("the hints of %s are %q, want %q last", code, hints, command)
		}
		if i := slices.IndexFunc(m.Cluster.Nodes, func(n *meshtest.Member) bool { return n.Name == match[1] }); i >= 0 {
			on = m.Cluster.Nodes[i]
		}
	}
	before := countSnapshots(on)
	on.Check(runLastResort(on, command, true))
	m.WantCondition(code, true)
	on.Check(runLastResort(on, command, false))
	time.Sleep(2 * time.Minute)
	m.WantCondition(code, false)
	if after := countSnapshots(on); after < before {
		m.T.Errorf("%d of %d snapshots are left", after, before)
	}
}

func runLastResort(m *meshtest.Member, command string, isDry bool) (err error) {
	words := strings.Fields(command)
	isLost := slices.Contains(words, "--lost")
	dry := control.Dry{DryRun: isDry}
	switch words[0] + " " + words[1] {
	case "pool forget":
		_, err = m.ForgetPool(m.Ctx(), control.ForgetPool{Pool: words[2], Dry: dry})
	case "vault remove":
		_, err = m.RemoveVault(m.Ctx(), control.RemoveVault{Vault: words[2], Dry: dry})
	case "appliance remove":
		req := control.RemoveAppliance{Appliance: words[2], Lost: isLost, Forget: slices.Contains(words, "--forget"), Dry: dry}
		_, err = m.RemoveAppliance(m.Ctx(), req)
	default:
		m.T.Fatalf("unknown command %q", command)
	}
	return err
}

func countSnapshots(m *meshtest.Member) int {
	all, err := m.Fake.Snapshots(m.Ctx())
	m.Check(err)
	return len(all)
}

func wantSyncHints(m *meshtest.Member, want ...string) {
	m.T.Helper()
	if hints := m.WantSyncFailure("").Error.Hints.Strings(); !slices.EqualFunc(hints, want, strings.Contains) {
		m.T.Errorf("the hints of sync are %q, want %q", hints, want)
	}
}

//test:full
func TestMissingPool_HintsDependOnTheNewDisk(t *testing.T) {
	for name, isFound := range map[string]bool{"configured": false, "found": true} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
				a.AutoPools = isFound
				a.SwapDisk()
				a.NewShare("photos", nil)
				wantSyncHints(a, "sudo mount", "replaces it: sudo btrmesh recover", "without restoring", "pool forget tank")

				a.Write("photos", map[string]string{"one": "good"})
				a.NewShare("photos/raw", map[string]string{"two": "good"})
				a.NewShare("docs", map[string]string{"letter": "good"})
				a.WantFirstHint("pool adopt tank --copied")
				wantSyncHints(a, "pool adopt tank --copied", "sudo mount", "sudo btrmesh recover", "pool forget tank")
				a.AdoptCopies(false)
				a.WantSynced()
				wantNoWarning(a)
			})
		})
	}
}

func TestLastResort_VisitingDisk(t *testing.T) {
	withLoneAppliance(t, func(a *meshtest.Member) {
		a.AutoPools = true
		guest := a.AddDisks()[0]
		a.Check(guest.Fake.CreateShare("films"))
		protectToDisk(a, toDisk(a.NewPlainDisk().Path))
		a.WantSynced()
		guest.Unmount(fs.ErrNotExist)
		time.Sleep(20 * time.Second)

		wantSyncHints(a, "sudo mount", "degraded", "sudo btrmesh recover", "pool forget usb1")
		giveUp(a, "pool.gone", "pool forget usb1")
		wantNoWarning(a)
	})
}

//test:full
func TestLastResort_WipedVaultDisk(t *testing.T) {
	withLoneAppliance(t, func(a *meshtest.Member) {
		disk := a.NewPlainDisk()
		req := toDisk(disk.Path)
		req.Set.AwaySeconds = new(int64(3600))
		protectToDisk(a, req)
		a.WantSynced()
		a.Check(os.RemoveAll(disk.Path + "/vault"))
		protectToDisk(a, toDisk(disk.Path))
		a.Write("photos", map[string]string{"note": "second"})
		a.Cluster.Advance(3 * time.Hour)

		giveUp(a, "disk.overdue", "vault remove usb")
		a.WantSynced()
		wantNoWarning(a)
		a.WantShare("photos", control.ShareSafe, 1)
	})
}

func TestLastResort_OnlyVaultWarnsOfTheSharesWithoutACopy(t *testing.T) {
	meshtest.WithVault(t, func(a, _ *meshtest.Member, v meshtest.Vault) {
		a.WantSynced()
		a.Check(os.RemoveAll(v.Dir))
		hints := a.WantSyncFailure("usb").Error.Hints
		if !strings.HasSuffix(hints[len(hints)-1].String(), "vault remove usb") {
			t.Errorf("the hints of sync are %q", hints)
		}
		would, err := a.RemoveVault(a.Ctx(), control.RemoveVault{Vault: "usb", DryRun: true})
		a.Check(err)
		if g := would.GivenUp; len(g.RemovedPolicies) != 1 || !slices.Equal(g.Uncopied, []string{"photos", "photos/raw"}) {
			t.Errorf("the preview has %+v", g)
		}
		giveUp(a, "pool.gone", "vault remove usb")
		a.WantQuiet()
		if left := a.Overview().Verdict.WithoutTask; len(left) != 2 {
			t.Errorf("status names %q as shares without a task", left)
		}
	})
}

//test:full
func TestLastResort_RotatingDisk(t *testing.T) {
	meshtest.WithRotation(t, func(r *meshtest.Rotation) {
		r.PlugIn(r.Usb2)
		r.A.WantSynced()
		r.Usb2.Unmount(fs.ErrNotExist)
		r.Advance(90 * time.Minute)
		if r.Holder == r.A {
			giveUp(r.A, "disk.overdue", "pool forget usb2")
		} else {
			giveUp(r.Holder, "disk.overdue", "pool forget nas-b:usb2")
			giveUp(r.Holder, "pool.gone", "pool forget usb2")
		}
		r.A.WantSynced()
		r.Holder.Restart()
		r.Advance(5 * time.Minute)
		r.A.WantQuiet()
		r.Holder.WantQuiet()
		r.A.WantShare("photos", control.ShareSafe, 1)
	})
}

//test:full
func TestLastResort_DiskThatMustStay(t *testing.T) {
	for holder, place := range []string{"usb1", "nas-b:usb1"} {
		t.Run(place, func(t *testing.T) {
			meshtest.WithQuickStart(t, func(f *meshtest.Cluster, a, _ *meshtest.Member) {
				a.MustAddVault("cloud")
				h := f.Nodes[holder]
				h.AutoPools = true
				disk := h.AddDisks()[0]
				if h != a {
					_, err := h.AllowPool(h.Ctx(), control.AllowPool{Pool: "usb1", Appliance: "nas-a"})
					h.Check(err)
				}
				a.MustEditPolicy(control.SetPolicy{Name: "everything", To: []string{"cloud", h.Name + ":usb1"}})
				a.WantSynced()
				disk.Unmount(fs.ErrNotExist)
				a.Write("docs", map[string]string{"letter": "second"})
				f.Advance(30 * time.Minute)

				hints := a.WantSyncFailure("usb1").Error.Hints
				if !strings.HasSuffix(hints[len(hints)-1].String(), "pool forget "+place) {
					t.Errorf("the hints of sync are %q", hints)
				}
				giveUp(a, a.Overview().Causes[0].Code, "pool forget "+place)
				a.WantSynced()
				a.WantQuiet()
			})
		})
	}
}

//test:full
func TestLastResort_Target(t *testing.T) {
	for _, order := range []string{"at once", "after its removal"} {
		t.Run(order, func(t *testing.T) {
			meshtest.WithQuickStart(t, func(f *meshtest.Cluster, a, b *meshtest.Member) {
				a.MustAddVault("usb")
				a.MustProtect(meshtest.HourlyTo("usb"))
				a.WantSynced()
				b.Halt()
				code := "appliance.offline"
				if order == "at once" {
					f.Advance(70 * time.Minute)
				} else {
					a.RemoveFromMesh(b)
					time.Sleep(time.Minute)
					code = "task.peer_removed"
				}
				giveUp(a, code, "appliance remove nas-b --lost")
				a.WantSynced()
				a.WantQuiet()
				a.WantShare("docs", control.ShareSafe, 1)
			})
		})
	}
}

//test:full
func TestLastResort_OnlyTargetLeavesThePolicyAskingForAnother(t *testing.T) {
	meshtest.WithQuickStart(t, func(f *meshtest.Cluster, a, b *meshtest.Member) {
		b.Halt()
		f.Advance(70 * time.Minute)
		giveUp(a, "appliance.offline", "appliance remove nas-b --lost")
		a.WantFirstHint("pair invite")
	})
}

//test:full
func TestLastResort_SourceIsRemovedBeforeItsSharesAreGivenUp(t *testing.T) {
	meshtest.WithQuickStart(t, func(f *meshtest.Cluster, a, b *meshtest.Member) {
		a.Halt()
		f.Advance(70 * time.Minute)
		giveUp(b, "appliance.offline", "appliance remove nas-a --lost")
		giveUp(b, "share.orphaned", "appliance remove nas-a --lost --forget")
		b.WantQuiet()
		b.WantReplicas("docs photos photos/raw")

		b.Keep(a)
		b.Remove(a)
		time.Sleep(time.Minute)
		b.WantCondition("share.orphaned", true)
	})
}

//test:full
func TestLastResort_SharesThatMovedWithTheirDisk(t *testing.T) {
	meshtest.WithVault(t, func(old, next *meshtest.Member, v meshtest.Vault) {
		old.WantSynced()
		next.Halt()
		old.Halt()
		next.Fake = old.Fake
		next.Volume = old.Volume
		moved := meshtest.Vault{Dir: v.Dir + "-moved", Key: v.Key}
		old.Check(os.Rename(v.Dir, moved.Dir))
		old.SwapDisk()
		next.Start()
		recoverFromVault(next, moved)
		_, err := old.AdoptPool(old.Ctx(), control.AdoptPool{Pool: "tank"})
		old.Check(err)
		meshtest.PairNodes(next, old)
		next.MustProtect(meshtest.HourlyTo(old.Name))
		next.WantSynced()
		time.Sleep(2 * time.Minute)

		for _, m := range []*meshtest.Member{old, next} {
			m.WantMention("has moved to nas-b with its disk")
			if hints := m.HintsWith("btrmesh recover"); len(hints) > 0 {
				t.Errorf("%s hints %q", m.Name, hints)
			}
		}
		giveUp(next, "share.deleted", "pool forget tank")
		giveUp(old, "pool.gone", "vault remove usb")
		next.WantSynced()
		old.WantQuiet()
		next.WantQuiet()
		old.WantReplicas("photos photos/raw")
	})
}

//test:full
func TestLastResort_DiskWithNewerWork(t *testing.T) {
	meshtest.WithDisks(t, meshtest.DiskSetup{}, func(r *meshtest.Rotation) {
		a := r.A
		swap := func(out, in *meshtest.Volume) {
			out.Unmount(fs.ErrNotExist)
			r.PlugIn(in)
			time.Sleep(time.Minute)
		}
		swap(r.Usb1, r.Usb2)
		a.Write("photos", map[string]string{"newest": "only on usb2"})
		a.WantSynced()
		a.SwapDisk()
		swap(r.Usb2, r.Usb1)
		hints := a.TryRecover(control.RecoveryScope{Adopt: true}).Error.Hints
		if !strings.HasSuffix(hints[len(hints)-1].String(), "pool forget usb2") {
			t.Errorf("the hints of the recovery are %q", hints)
		}
		swap(r.Usb1, r.Usb2)
		a.WantSynced()
		swap(r.Usb2, r.Usb1)

		giveUp(a, "snapshot.abandoned", "pool forget usb2")
		a.MustRecover(control.RecoveryScope{})
		a.WantSynced()
		a.WantQuiet()
	})
}

var (
	forgetButton = regexp.MustCompile(`href="([^"]+)"[^>]*>Remove the`)
	formAction   = regexp.MustCompile(`<form class="dialog[^>]* action="([^"]+)"`)
)

//test:full
func TestLastResort_ButtonsEndTheWarnings(t *testing.T) {
	meshtest.WithQuickStart(t, func(f *meshtest.Cluster, a, b *meshtest.Member) {
		disk := a.AddDisks()[0]
		vault := a.MustAddVault("cloud")
		a.MustEditPolicy(control.SetPolicy{Name: "everything", To: []string{"nas-b", "cloud", "nas-a:usb1"}})
		a.WantSynced()
		press := func(name string) {
			t.Helper()
			page := a.Browse()
			follow := func(link *regexp.Regexp, path string) string {
				t.Helper()
				body := page.Get(path).Body.String()
				match := link.FindStringSubmatch(body)
				if match == nil {
					t.Fatalf("%s lacks %s:\n%s", path, link, meshtest.Text(t, body))
				}
				return strings.ReplaceAll(match[1], "&amp;", "&")
			}
			action := follow(formAction, follow(forgetButton, "/"))
			if answer := page.Post(action, url.Values{"typed": {name}}); answer.Header().Get("Location") == "" {
				t.Fatalf("%s: %s", action, meshtest.Text(t, answer.Body.String()))
			}
			time.Sleep(time.Minute)
			a.WantQuiet()
		}

		a.Check(os.RemoveAll(vault.Dir))
		a.WantSyncFailure("cloud")
		press("cloud")
		b.Halt()
		a.RemoveFromMesh(b)
		time.Sleep(time.Minute)
		press("nas-b")
		disk.Unmount(fs.ErrNotExist)
		time.Sleep(time.Minute)
		press("usb1")
	})
}
