package mesh

import (
	"fmt"
	"testing"
	"time"

	"btrmesh/mesh/control"
)

func TestRecover_PolicyCoversNewShares(t *testing.T) {
	withTree(t, true, func(_ *cluster, a, b, c *member) {
		a.halt()
		time.Sleep(time.Minute)
		b.replace("nas-a", c)
		c.check(c.recoverAll())
		c.newShare("music", map[string]string{"song": "la"})
		time.Sleep(6 * time.Minute)
		b.wantFile(b.newestPath("music@nas-c"), "song", "la")
	})
}

func TestRecover_JoinsReplicasFromBeforeAndAfterASwap(t *testing.T) {
	for _, synced := range []bool{true, false} {
		t.Run(fmt.Sprint("synced=", synced), func(t *testing.T) {
			withUncheckedCluster(t, 4, func(f *cluster) {
				a, b, c, d := f.nodes[0], f.nodes[1], f.nodes[2], f.nodes[3]
				pairNodes(a, b)
				pairNodes(a, c)
				pairNodes(b, d)
				small(a)
				task := a.add("photos", b, daily)
				time.Sleep(time.Minute)
				a.check(a.restoreFromTask(control.RestoreTask{Task: task, As: "restored"}))
				a.move("photos", "photos-old")
				a.move("restored", "photos")
				if synced {
					a.trigger(task, false)
				} else {
					a.set(task, `{"window":"22:00-23:00"}`)
					d.setTrust(c, true) // nas-b cannot vouch for a task of another subvolume
				}
				time.Sleep(time.Minute)
				a.write("photos", map[string]string{"new": "work"})
				a.add("photos", c, daily)
				time.Sleep(time.Minute)
				a.halt()
				time.Sleep(time.Minute)
				b.replace("nas-a", d)
				c.replace("nas-a", d)
				for range 2 {
					d.check(d.recoverAll())
					d.wantFile("photos", "new", "work")
				}
				d.set(task, `{"window":""}`)
				d.write("photos", map[string]string{"new": "continued"})
				for _, holder := range []*member{b, c} {
					d.trigger("photos-"+holder.name, false)
					time.Sleep(time.Minute)
					holder.wantFile(holder.newestPath("photos@nas-d"), "new", "continued")
				}
			})
		})
	}
}

func TestRecover_KeepsAtSignsInRelayedNames(t *testing.T) {
	withRelay(t, func(_ *cluster, a, b, c, d *member) {
		names := []string{"@home", "mail@work", "mail@nas-b"}
		for _, name := range names {
			a.newShare(name, map[string]string{"name": name})
			a.add(name, b, 60)
			time.Sleep(5 * time.Second)
			b.add(name+"@nas-a", c, 60)
		}
		time.Sleep(2 * time.Minute)
		a.halt()
		b.halt()
		time.Sleep(time.Minute)
		c.replace("nas-b", d)
		c.replace("nas-a", d)
		d.check(d.recoverAll())
		for _, name := range names {
			d.wantFile(name, "name", name)
		}
	})
}

func TestRecover_ShareWithoutATaskCanBeProtected(t *testing.T) {
	withRelay(t, func(_ *cluster, a, b, c, d *member) {
		a.halt()
		b.halt()
		time.Sleep(time.Minute)
		c.replace("nas-a", d)
		if err := d.recoverAll(); err == nil {
			d.t.Error("the recovery does not report that the relay was not searched")
		}
		c.grant(d)
		d.protect(control.SetPolicy{})
		d.write("photos", map[string]string{"new": "work"})
		time.Sleep(11 * time.Minute)
		c.wantFile(c.newestPath("photos@nas-d"), "new", "work")
	})
}
