package inventory

import (
	"errors"
	"maps"
	"slices"

	"btrmesh/certs"
	"btrmesh/state"
)

// saveCommits stores the reports whose shape NoteCommit has changed.
func (svc *Service) saveCommits() {
	svc.mu.Lock()
	ids := slices.Collect(maps.Keys(svc.unsaved))
	svc.mu.Unlock()
	for _, id := range ids {
		if err := svc.save(id); err != nil {
			svc.Log.Warn("report not stored", "peer", id.Short(), "err", err)
		}
	}
}

func (svc *Service) saveIfChanged(id certs.ID, previous, report Report) {
	if sameShape(previous, report) {
		return
	}
	if err := svc.save(id); err != nil {
		svc.Log.Warn("report not stored", "peer", id.Short(), "err", err)
	}
}

// Inherit stores the tasks and policies of a lost appliance, which were found on its disk, as its last report.
func (svc *Service) Inherit(lost certs.ID, tasks []Task, policies []state.Policy) error {
	svc.mu.Lock()
	report := svc.reports[lost]
	report.Tasks = tasks
	report.Policies = policies
	svc.reports[lost] = report
	svc.mu.Unlock()
	return svc.save(lost)
}

// Load reads the stored reports. One that cannot be read is treated as unknown.
func (svc *Service) Load() {
	stored, err := state.Read(svc.Store, (*state.Tx).Reports)
	reports := map[certs.ID]Report{}
	for _, s := range stored {
		report, decodeErr := decode(s.Data)
		if decodeErr == nil {
			reports[s.Appliance] = upgraded(report)
		}
		err = errors.Join(err, decodeErr)
	}
	if err != nil {
		svc.Log.Warn("stored reports not read", "err", err)
	}
	svc.mu.Lock()
	defer svc.mu.Unlock()
	svc.reports = reports
	svc.intent = Intent{Goals: reports[svc.Me].Goals, Skipped: reports[svc.Me].Skipped}
}

// Save stores the current reports, including the times that Ask does not write.
func (svc *Service) Save() error {
	svc.mu.Lock()
	ids := slices.Collect(maps.Keys(svc.reports))
	svc.mu.Unlock()
	var err error
	for _, id := range ids {
		err = errors.Join(err, svc.save(id))
	}
	return err
}

func (svc *Service) save(id certs.ID) error {
	svc.saving <- struct{}{}
	defer func() { <-svc.saving }()
	svc.mu.Lock()
	delete(svc.unsaved, id)
	svc.mu.Unlock()
	data, err := encode(svc.latest(id))
	if err != nil {
		return err
	}
	return svc.Store.SaveReport(state.Report{Appliance: id, Data: data})
}
