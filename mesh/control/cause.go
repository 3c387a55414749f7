package control

import "time"

// Cause is one problem together with everything that it affects. It stands for one or more warnings.
type Cause struct {
	Code    string    `json:"code"`              // such as appliance.offline; Code and Subject identify the cause
	Subject string    `json:"subject,omitempty"` // the appliance, pool or other object at fault
	Level   string    `json:"level"`             // the worst level of its warnings: Note, Degraded or Critical
	Since   time.Time `json:"since,omitzero"`    // when this appliance noticed it
	Text    string    `json:"text"`              // names at most a few of the shares
	Shares  []string  `json:"shares,omitempty"`  // the names of all affected shares, sorted
	Hints   []string  `json:"hints,omitempty"`
}
