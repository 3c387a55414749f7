package control

// Notice is a condition of level Note. Unlike a warning, it can be dismissed.
type Notice struct {
	Condition
	Dismissed bool `json:"dismissed"`
}

// DismissNotice hides the notices with a code from the status until their text changes.
type DismissNotice struct {
	Code    string `json:"code"`
	Subject string `json:"subject,omitempty"` // empty: all notices with the code
	Undo    bool   `json:"undo,omitempty"`    // show them again
}
