//go:build root

package drills

import (
	"encoding/json"
	"slices"
)

// These types declare the parts of the JSON output that the drills read.
type (
	status struct {
		Appliances []member     `json:"appliances"`
		Tasks      []task       `json:"send"`
		MeshTasks  []task       `json:"mesh_tasks"`
		Protection []protection `json:"protection"`
		Causes     []cause      `json:"causes"`
		Warnings   []cause      `json:"warnings"` // before they are grouped
	}
	member struct {
		Name  string `json:"name"`
		State string `json:"state"`
	}
	task struct {
		Name         string `json:"task"`
		Share        string `json:"share"`
		Target       string `json:"target"`
		TargetPool   string `json:"target_pool"`
		Enabled      bool   `json:"enabled"`
		EverySeconds int    `json:"every_seconds"`
	}
	replica struct {
		Name       string    `json:"replica"`
		Address    string    `json:"address"`
		Source     string    `json:"source"`
		Share      string    `json:"share"`
		Pool       string    `json:"pool"`
		MassChange *struct{} `json:"mass_change"`
	}
	protection struct {
		Appliance string `json:"appliance"`
		Pool      string `json:"pool"`
		Share     string `json:"share"`
		State     string `json:"state"`
	}
	cause struct {
		Code    string   `json:"code"`
		Subject string   `json:"subject"`
		Level   string   `json:"level"`
		Text    string   `json:"text"`
		Shares  []string `json:"shares"`
		Hints   []string `json:"hints"`
		Alarms  []alarm  `json:"alarms"`
	}
	alarm struct {
		Share     string `json:"share"`
		Scrambled int    `json:"scrambled"`
		Earlier   bool   `json:"earlier"`
	}
	policy struct {
		Name string `json:"policy"`
	}
	conflicts struct {
		Share string `json:"share"`
		Files []struct {
			Path string `json:"path"`
		} `json:"files"`
	}
	fileList struct {
		Entries []struct {
			Name string `json:"name"`
			Size int    `json:"size_bytes"`
		} `json:"entries"`
	}
	answer[T any] struct {
		Item  T   `json:"item"`
		Items []T `json:"items"`
	}
)

// query runs a command that changes nothing, and decodes its output.
func query[T any](a *appliance, args ...string) answer[T] {
	r := a.execute(append(args, "--json")...)
	if !r.ok() {
		a.lab.t.Fatal(r)
	}
	var decoded answer[T]
	a.lab.must(json.Unmarshal([]byte(r.stdout), &decoded))
	return decoded
}

func (a *appliance) status() status { return query[status](a, "status").Item }

func (a *appliance) replicas() []replica { return query[replica](a, "replica", "list").Items }

// enabledTasksOfMesh returns the sorted tasks of all members, each with its share.
func (a *appliance) enabledTasksOfMesh() []string {
	s := a.status()
	var tasks []string
	for _, t := range slices.Concat(s.Tasks, s.MeshTasks) {
		if t.Enabled {
			tasks = append(tasks, t.Name+"="+t.Share)
		}
	}
	slices.Sort(tasks)
	return tasks
}

// warnings returns the problems that status shows, the worst first.
func (a *appliance) warnings() []cause {
	return slices.DeleteFunc(a.status().Causes, func(c cause) bool { return c.Level == "note" })
}
