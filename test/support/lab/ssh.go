package lab

import (
	"context"
	"net"

	"btrmesh/test/support/sftptest"
)

// StartSSHServer serves home at one address for the test and for all appliances.
func (l *Lab) StartSSHServer(home string) sftptest.Running {
	l.T.Helper()
	return l.Reach(sftptest.Start(l.T, home))
}

// Reach lets every appliance connect to an SSH server at its address.
func (l *Lab) Reach(server sftptest.Running) sftptest.Running {
	l.T.Helper()
	for _, a := range l.Nodes {
		var listener net.Listener
		err := a.Within(func() (err error) {
			listener, err = net.Listen("tcp", server.Address)
			return err
		})
		if err != nil {
			l.T.Fatal(err)
		}
		server.Serve(context.WithoutCancel(l.T.Context()), listener)
	}
	return server
}
