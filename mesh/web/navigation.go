package web

import "slices"

// navEntry is a link in the navigation. A view names its entry by the path.
type navEntry struct {
	Path, Label string
	Icon        string     // of a section
	Pages       []navEntry // of a section
}

var navigation = []navEntry{
	{Path: "/", Label: "Overview", Icon: "shield"},
	{Path: "/shares", Label: "Shares", Icon: "folder"},
	{Path: "/places", Label: "Places", Icon: "nas", Pages: []navEntry{
		{Path: "/appliances", Label: "Appliances"},
		{Path: "/pools", Label: "Pools"},
	}},
	{Path: "/activity", Label: "Activity", Icon: "pulse", Pages: []navEntry{
		{Path: "/send", Label: "Send"},
		{Path: "/receive", Label: "Receive"},
	}},
	{Path: "/settings", Label: "Settings", Icon: "sliders", Pages: []navEntry{
		{Path: "/alerts", Label: "Alerts"},
		{Path: "/policies", Label: "Policies"},
		{Path: "/access", Label: "Access"},
		{Path: "/doctor", Label: "Doctor"},
	}},
}

// Contains reports whether path is the entry or one of its pages.
func (e navEntry) Contains(path string) bool {
	return e.Path == path || slices.ContainsFunc(e.Pages, func(p navEntry) bool { return p.Path == path })
}

// Navigation returns the sections of the web UI.
func (page) Navigation() []navEntry { return navigation }
