package hint

import (
	"strings"

	"btrmesh/internal/machine/container"
)

// The jobs of the service manager. The database has their names.
const (
	start   = "start"
	enable  = "enable --now"
	stop    = "stop"
	restart = "restart"
	reload  = "reload"
	hangUp  = "kill -s HUP"
	status  = "status"
	log     = "log"
	permit  = "permit"
)

// Hints for the manager of the daemon: systemd, or the engine of its container.
var (
	StartDaemon   = service(start)
	EnableDaemon  = service(enable)
	StopDaemon    = service(stop)
	RestartDaemon = service(restart)
	ReloadDaemon  = service(reload)
	SignalDaemon  = service(hangUp)
	DaemonStatus  = service(status)
	DaemonLog     = service(log)
	PermitDaemon  = service(permit) // its operands are capabilities
)

func service(job string) Hint { return single(Command{Kind: Service, Name: job}) }

func (c Command) serviceLine(isOnHost bool) string {
	if isOnHost {
		return c.engineLine()
	}
	switch c.Name {
	case log:
		return "sudo journalctl -u btrmesh -n 50"
	case permit:
		return "sudo systemctl edit btrmesh, [Service], CapabilityBoundingSet=" + c.capabilities()
	}
	return "sudo systemctl " + c.Name + " btrmesh"
}

func (c Command) engineLine() string {
	switch c.Name {
	case start, enable:
		return container.Manage("start")
	case stop:
		return container.Manage("stop")
	case status:
		return container.Manage("logs")
	case log:
		return container.Manage("logs") + " 2>&1 | tail -n 50"
	case permit:
		return "add to cap_add in compose.yaml: " + c.capabilities()
	}
	return container.Manage("restart") // an engine can take a signal for a manual stop, and suspend the restart policy
}

func (c Command) capabilities() string { return strings.Join(single(c).Operands(), " ") }
